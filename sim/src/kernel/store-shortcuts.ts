import type { StateStore } from "@caucus/kv";

/** Adds the optional methods of a store. Their callers use other algorithms where a store has them. */
export function withShortcuts(store: StateStore): StateStore {
  return {
    ...store,
    getMany: (keys) => keys.map((key) => store.get(key)),
    tally(range) {
      const rows = store.scan(range);
      return { count: rows.length, last: rows.at(-1)?.key };
    },
    scanValues({ from, to }, bytesMax) {
      const values = store.scan({ from, to, limit: Infinity }).map(({ value }) => value);
      return values.reduce((sum, { length }) => sum + length, 0) > bytesMax ? undefined : values;
    },
    *prepare(changes) {
      yield 1;
      return () => store.write([...changes]);
    },
  };
}
