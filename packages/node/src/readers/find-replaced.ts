import { findPage, isBeingDeleted, type KeyRange, keyAfter, type StateReader } from "@caucus/kv";
import { checkRevision } from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** About a millisecond of work. */
const STEP_KEYS = 64;

interface ReplacedQuery {
  readonly range: KeyRange;
  readonly revision: number;
  readonly until: number;
}

/** Whether a value that the range had at `revision` was replaced or deleted by `until`. */
export const FIND_REPLACED: ReadTask<ReplacedQuery, boolean> = {
  module: import.meta.url,
  name: "FIND_REPLACED",
  *run(state, { range: { from: first, to }, revision, until }) {
    for (let from = first; ; yield) {
      checkRevision(state, revision);
      const query = { from, to, limit: STEP_KEYS, revision, keysOnly: true };
      const { found, next } = findPage(state, query);
      if (found.some(({ key, stored }) => isReplaced(state, key, stored.modRevision, until)))
        return true;
      if (next === undefined) return false;
      from = next;
    }
  },
};

/** Whether the value that `key` got at `modRevision` was gone by `until`. No value is read. */
export function isReplaced(
  state: StateReader,
  key: Uint8Array,
  modRevision: number,
  until: number,
): boolean {
  const query = { from: key, to: keyAfter(key), limit: 1, revision: until, keysOnly: true };
  const [entry] = findPage(state, query).found;
  return entry?.stored.modRevision !== modRevision || isBeingDeleted(state, key);
}
