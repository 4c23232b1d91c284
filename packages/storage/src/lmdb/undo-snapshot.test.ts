import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import type { StateChange, StateRecord, StateStore } from "@caucus/kv";
import { openMemoryStorage } from "../memory/open-memory-storage.ts";
import { UndoSnapshot } from "./undo-snapshot.ts";

const newStore = (): StateStore => openMemoryStorage({ label: 1 }).stateStore;
const keyOf = (number: number): Uint8Array => Uint8Array.of(number >> 8, number);

function snapshotOf(state: StateStore): UndoSnapshot {
  return new UndoSnapshot({ state, undo: newStore(), check() {}, release() {} });
}

test("K21: it reads the old state, whatever is created, changed and deleted meanwhile", (t) => {
  let rng = createSeededRng(0);
  t.mock.method(Math, "random", () => rng.next());
  for (let seed = 1; seed <= 20; seed++) {
    rng = createSeededRng(seed);
    const draw = (length: number): StateChange[] =>
      Array.from({ length }, () => ({
        key: keyOf(nextInteger(rng, 400)),
        value: rng.next() < (seed % 4) / 4 ? undefined : new Uint8Array(nextInteger(rng, 9)),
      }));
    const state = newStore();
    state.write(draw(seed * seed));
    const expected = state.scan({ from: keyOf(0), to: undefined, limit: 400 });
    const snapshot = snapshotOf(state);
    const read: StateRecord[] = [];
    for (let before = -1; read.length > before; ) {
      const changes = draw(nextInteger(rng, Math.ceil(600 / seed)));
      assert.ok(snapshot.preserve(changes, Number.POSITIVE_INFINITY));
      state.write(changes);
      before = read.length;
      read.push(...snapshot.next(60));
    }
    assert.deepEqual(read, expected, `seed ${seed}`);
    for (const { key, value } of expected) assert.deepEqual(snapshot.get(key), value);
  }
});

test("a reader skips a long run of new keys in a few steps", (t) => {
  const state = newStore();
  const last = { key: keyOf(9_999), value: keyOf(0) };
  state.write([last]);
  const snapshot = snapshotOf(state);
  const changes = Array.from({ length: 5_000 }, (_, at) => ({ ...last, key: keyOf(at) }));
  snapshot.preserve(changes, Number.POSITIVE_INFINITY);
  state.write(changes);
  const scan = t.mock.method(state, "scan");
  assert.deepEqual(snapshot.next(100), [last]);
  assert.ok(scan.mock.callCount() < 100, `${scan.mock.callCount()} scans; without shortcuts, 313`);
});
