import { HistoryHash, type RevisionSpan } from "@caucus/kv";
import { revisionError } from "../api/refusals.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** K70. Throws CaucusError `compacted` or `future_revision`. */
export const HASH_HISTORY: ReadTask<RevisionSpan, number> = {
  module: import.meta.url,
  name: "HASH_HISTORY",
  *run(state, span) {
    for (const hashing = new HistoryHash(state, span); ; yield) {
      const step = hashing.step();
      if (step.kind === "done") return step.hash;
      if (step.kind === "unreadable")
        throw revisionError(
          step.problem,
          step.problem.kind === "future" ? span.latest : span.oldest,
        );
    }
  },
};
