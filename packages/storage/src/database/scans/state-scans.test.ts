import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, lowerBound, nextInteger } from "@caucus/base";
import type { StateRange, StateRecord } from "@caucus/kv";
import { bytesToText, textToBytes } from "../../bytes-text.ts";
import { StateScans } from "./state-scans.ts";

const VALUE = Uint8Array.of(1);
const ALL = { from: new Uint8Array(0), to: undefined, limit: 16 };

/** A database that never merges its tombstones. Its clock counts the rows that it visits. */
class Tombstones {
  visited = 0;
  readonly live = new Set<string>();
  readonly scans: StateScans;
  readonly #rows: string[] = [];

  constructor(rowMs: number) {
    const plain = {
      getMany: (_keys: unknown, texts: readonly string[]) => {
        this.visited += texts.length;
        return texts.map((text) => (this.live.has(text) ? VALUE : undefined));
      },
      scan: (range: StateRange) => this.scan(range),
      tally: (range: StateRange) => tallyOf(this.scan(range)),
    };
    this.scans = new StateScans(plain, () => this.visited * rowMs);
  }

  store(key: string, exists: boolean) {
    const at = lowerBound(this.#rows, key);
    if (this.#rows[at] !== key) this.#rows.splice(at, 0, key);
    this.live[exists ? "add" : "delete"](key);
  }

  write(key: string, exists: boolean) {
    this.store(key, exists);
    this.scans.written(key, exists);
  }

  scan({ from, limit, to }: StateRange) {
    const found: StateRecord[] = [];
    const end = to === undefined ? undefined : lowerBound(this.#rows, bytesToText(to));
    for (const row of this.#rows.slice(lowerBound(this.#rows, bytesToText(from)), end)) {
      this.visited++;
      if (this.live.has(row) && found.push({ key: textToBytes(row), value: VALUE }) === limit)
        break;
    }
    return found;
  }
}

function tallyOf(records: readonly StateRecord[]) {
  return { count: records.length, last: records.at(-1)?.key };
}

for (const names of ["ordered", "random"]) {
  for (const waiting of [1, 100]) {
    test(`S19: the head of a queue of ${waiting} with ${names} names costs no more after 10,000 keys`, () => {
      const nameOf = (at: number) => `${1e6 + (names === "ordered" ? at : (at * 7_919) % 100_003)}`;
      const store = new Tombstones(0.000_3);
      for (let at = 0; at < 12_000; at++) {
        store.write(nameOf(at), true);
        if (at >= waiting) store.write(nameOf(at - waiting), false);
        if (at >= 10_000) assert.equal(store.scans.scan(ALL).length, Math.min(waiting, 16));
      }
      assert.ok(
        store.visited / 2_000 < (waiting === 1 ? 12 : 600),
        `${store.visited / 2_000} rows a scan`,
      );
    });
  }
}

test("S19: a range does not count as sparse because the system has paused one scan of it", () => {
  const store = new Tombstones(1);
  for (let at = 0; at < 100; at++) store.write(`${at}`, true);
  const clock = [0, 20];
  const plain = {
    getMany: () => assert.fail("keys are read one by one"),
    scan: (range: StateRange) => store.scan(range),
    tally: () => undefined,
  };
  const scans = new StateScans(plain, () => clock.shift() ?? 20);
  assert.deepEqual(scans.scan(ALL), scans.scan(ALL));
});

test("S19: scans and counts find what plain ones do, while ranges join, fill up and are forgotten", () => {
  for (const [names, length, limit] of [
    [60, 1, 9],
    [200, 3_000, 40],
    [9_000, 1, 2],
  ] as const) {
    const rng = createSeededRng(names);
    const draw = (below: number) => nextInteger(rng, below);
    const anyName = () => `${draw(names)}${"\0".repeat(draw(2))}`.padEnd(length, "x");
    const store = new Tombstones(1);
    const compare = () => {
      const to = draw(3) === 0 ? undefined : textToBytes(anyName());
      const range = { from: textToBytes(anyName()), to, limit: 1 + draw(limit) };
      const expected = store.scan(range);
      assert.deepEqual(store.scans.scan(range), expected);
      assert.deepEqual(store.scans.tally(range) ?? tallyOf(expected), tallyOf(expected));
    };
    for (let at = 0; at < names; at++) store.write(anyName(), true);
    for (let step = 0; step < 1_000; step++) {
      store.write(anyName(), draw(3) === 0);
      compare();
      if (draw(4) > 0) continue;
      const prepared = anyName();
      store.scans.expect(prepared);
      compare();
      // A prepared write may also be given up.
      if (draw(4) === 0) continue;
      store.store(anyName(), false);
      store.store(prepared, true);
      store.scans.emptied([]);
    }
  }
});
