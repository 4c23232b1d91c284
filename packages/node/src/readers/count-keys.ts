import { KeyCounts, type KeyRange, type StateReader } from "@caucus/kv";
import { checkRevision } from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";

interface CountQuery {
  readonly range: KeyRange;
  readonly revision: number;
  /** What was remembered under another number is forgotten, such as the history of another cluster. */
  readonly history: number;
}

/** Each thread remembers what it has counted itself. S42: a reader has a new state for each generation. */
const remembered = new WeakMap<StateReader, { history: number; counts: KeyCounts }>();

export const COUNT_KEYS: ReadTask<CountQuery, number> = {
  module: import.meta.url,
  name: "COUNT_KEYS",
  *run(state, { history, range, revision }) {
    const known = remembered.get(state);
    const counts = known?.history === history ? known.counts : new KeyCounts(state);
    remembered.set(state, { history, counts });
    for (const steps = counts.count(range, revision); ; yield) {
      checkRevision(state, revision);
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  },
};
