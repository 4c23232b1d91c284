import assert from "node:assert/strict";
import { test } from "node:test";
import type { Pair } from "./drivers/driver.ts";
import { completed, Draw } from "./input.ts";
import { KeySet } from "./key-set.ts";

function keysOf(seed: string): KeySet {
  return new KeySet("test", 2, completed({ bytes: 50, page: 2 }), new Draw(seed));
}

function writeBoth(keys: KeySet): Promise<Pair[]> {
  return keys.write([0, 1], async (pairs) => pairs);
}

test("a seed decides the keys and values", async () => {
  assert.deepEqual(await writeBoth(keysOf("1")), await writeBoth(keysOf("1")));
  assert.notDeepEqual(await writeBoth(keysOf("1")), await writeBoth(keysOf("2")));
});

test("a list that is short, disordered, damaged, stale or from the future is wrong", async () => {
  const keys = keysOf("1");
  const [old, before] = [await writeBoth(keys), keys.now()];
  const [latest, after] = [await writeBoth(keys), keys.now()];
  keys.check(latest, [after, after]);
  keys.check(old, [before, after]);
  const damaged = latest.map(({ key, value }) => ({ key, value: value.slice(0, -1) }));
  for (const wrong of [latest.slice(0, 1), latest.toReversed(), damaged, old])
    assert.throws(() => keys.check(wrong, [after, after]));
  assert.throws(() => keys.check(latest, [before, before]));
});
