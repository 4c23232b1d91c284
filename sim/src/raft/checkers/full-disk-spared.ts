import type { Report } from "../../kernel/violation.ts";
import type { RaftChecker } from "./raft-checker.ts";

/**
 * R41: A paused member writes no entries of another leader, so that they take none of the room
 * that is left on its disk.
 */
export function fullDiskSpared(report: Report): RaftChecker {
  return {
    writing(node, { entries }) {
      const last = entries.at(-1);
      // A leader's own entries are of a term in which it has voted for itself.
      if (last === undefined || !node.isPaused || node.log.hardState.vote === node.key) return;
      report(`node ${node.label} is paused, but writes the entries up to ${last.index}`);
    },
  };
}
