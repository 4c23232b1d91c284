import type { Report } from "../../kernel/violation.ts";
import type { GossipChecker } from "./gossip-checker.ts";

/** No nonce is used twice with one key, across all nodes, restarts and rotations (G27). */
export function uniqueNonces(report: Report): GossipChecker {
  const used = new Set<string>();
  return {
    sealed(process, { keyStream }) {
      if (used.has(keyStream)) report(`node ${process.label} repeats a nonce under the same key`);
      used.add(keyStream);
    },
  };
}
