import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { listRecords } from "../src/core/keys/query.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { prefixEnd } from "../src/model/key-range.ts";
import { MapStateStore } from "./map-state-store.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function stateOf(keys: readonly string[], value: Uint8Array): PendingState {
  const state = new PendingState(new MapStateStore());
  for (const key of keys) {
    const command = { kind: "put", key: bytes(key), value } as const;
    applyEnvelope(state, encodeEnvelope({ command, session: undefined, leaderTimeMs: 1 }));
  }
  return state;
}

test("a list goes on at a key that need not exist, and stays within its bounds", () => {
  const state = stateOf(["a", "b1", "b2", "b3", "c"], bytes("v"));
  const text = (key: Uint8Array | undefined): string => new TextDecoder().decode(key);
  const keysOf = (limit: number, from = "b"): readonly [string, string] => {
    const { entries, next } = listRecords(state, { from: bytes(from), to: bytes("c"), limit });
    return [entries.map(({ key }) => text(key)).join(), text(next)];
  };
  assert.deepEqual(keysOf(9), ["b1,b2,b3", ""]);
  assert.deepEqual(keysOf(3), ["b1,b2,b3", ""]);
  assert.deepEqual(keysOf(2), ["b1,b2", "b3"]);
  assert.deepEqual(keysOf(2, "b3"), ["b3", ""]);
  assert.deepEqual(keysOf(2, "b10"), ["b2,b3", ""]);
  assert.deepEqual(keysOf(2, "d"), ["", ""]);
});

test("a page of a list ends before 4 MiB", () => {
  const keys = Array.from({ length: 9 }, (_, index) => `key-${index}`);
  const state = stateOf(keys, new Uint8Array(1_024 * 1_024));
  const { entries, next } = listRecords(state, { from: bytes(""), to: undefined, limit: 1_000 });
  assert.equal(entries.length, 3);
  assert.deepEqual(next, bytes("key-3"));
});

test("the end of a prefix leaves the prefix as it is, also when that is a Buffer", () => {
  const prefix = Buffer.from("b");
  assert.deepEqual(prefixEnd(prefix), bytes("c"));
  assert.equal(prefix.toString(), "b");
});
