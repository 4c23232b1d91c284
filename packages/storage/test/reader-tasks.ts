/** What the tests of reader threads run there. */
import type { StateReader } from "@caucus/kv";

export const COUNTER: Uint8Array = Uint8Array.of(2);
const RANGE = { from: Uint8Array.of(1), to: COUNTER, limit: 10_000 };

type Task = { run(state: StateReader): Generator<unknown> };

/** Each step counts the records of a range in every way, and reads what a counter says of them. */
export const COUNTS: Task = {
  *run(state) {
    for (;;) {
      const counted = [state.get(COUNTER)?.length, state.scan(RANGE).length];
      // Gives the writer thread time to change the database within the step.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
      counted.push(state.getMany?.([COUNTER, COUNTER], [])[0]?.length, state.scan(RANGE).length);
      yield [...counted, state.tally?.(RANGE)?.count ?? counted[0]];
    }
  },
};

export const DIES: Task = {
  *run(state) {
    yield process.exit(state.scan(RANGE).length);
  },
};
