import { crc32 } from "node:zlib";
import { HistoryHash, type RevisionSpan } from "@caucus/kv";
import { revisionError } from "../api/refusals.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** zlib answers 0 for an empty array that has no memory, whatever the seed. */
const checksum = (bytes: Uint8Array, seed = 0): number =>
  bytes.length === 0 ? seed : crc32(bytes, seed);

/** K70. Throws CaucusError `compacted` or `future_revision`. */
export const HASH_HISTORY: ReadTask<RevisionSpan, number> = {
  module: import.meta.url,
  name: "HASH_HISTORY",
  *run(state, span) {
    for (const hashing = new HistoryHash(state, span, checksum); ; yield) {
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
