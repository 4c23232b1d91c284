import { HistoryHash, type StateReader } from "@caucus/kv";
import type { Report } from "../../kernel/violation.ts";
import type { ReferenceState } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/**
 * K70: the hash of a span of revisions is the same on all nodes, whatever each has swept. A span with an open deletion
 * may have none yet.
 */
export function sameHash(
  report: Report,
  reference: Pick<ReferenceState, "deletionAt">,
): RaftChecker {
  /** The first hash of each span. */
  const hashes = new Map<string, string>();
  return {
    inspected(node, { index, span, state }) {
      const name = `the hash of revisions ${span.oldest} to ${span.latest}`;
      const hash = hashOf(state, span);
      const open = reference.deletionAt(index)?.revision ?? Infinity;
      if (hash === "future" && open <= span.latest) return;
      const first = hashes.get(name);
      if (first === undefined) hashes.set(name, hash);
      else if (first !== hash) {
        report(`${name} is ${hash} on node ${node.label} at entry ${index}, and was ${first}`);
      }
    },
  };
}

function hashOf(state: StateReader, span: { oldest: number; latest: number }): string {
  const hash = new HistoryHash(state, span);
  for (;;) {
    const progress = hash.step();
    if (progress.kind === "done") return `${progress.hash}`;
    if (progress.kind === "unreadable") return progress.problem.kind;
  }
}
