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

/** The table of current keys, whose long scans read keys as text. */
export const DATA: Record<"from" | "to", Uint8Array> = {
  from: Uint8Array.of(0x64),
  to: Uint8Array.of(0x65),
};

/** Each step reads that table in pages, before and after the writer thread has had time to change it. */
export const KEYS: Task = {
  *run(state) {
    const read = (): string[] => {
      const found: string[] = [];
      for (let { from } = DATA; ; ) {
        const page = state.scan({ from, to: DATA.to, limit: 32 });
        found.push(...page.map(({ key }) => Buffer.from(key).toString("hex")));
        if (page.length < 32) return found;
        from = Uint8Array.of(...(page.at(-1)?.key ?? []), 0);
      }
    };
    for (;;) {
      const before = read();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
      yield [before, read()];
    }
  },
};

export const DIES: Task = {
  *run(state) {
    yield process.exit(state.scan(RANGE).length);
  },
};
