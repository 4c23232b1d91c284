import { type Counted, type CountQuery, countKeys } from "@caucus/kv";
import { checkRevision } from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";

export const COUNT_KEYS: ReadTask<CountQuery, Counted> = {
  module: import.meta.url,
  name: "COUNT_KEYS",
  *run(state, query) {
    for (const steps = countKeys(state, query); ; yield) {
      checkRevision(state, query.revision);
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  },
};
