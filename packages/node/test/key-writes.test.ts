import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import type { Command } from "@caucus/kv";
import { deleteKeys, type KeysWritten, putKey } from "../src/api/key-writes.ts";
import { MemoryKeyValues } from "../testing/memory-key-values.ts";

const [key, other, value] = [encodeUtf8("a"), encodeUtf8("b"), encodeUtf8("1")];
const ifNew = [{ keys: { key }, field: "version", comparison: "equal", operand: 0 }] as const;

/** Notes the kind of each command. */
function recorded() {
  const service = new MemoryKeyValues();
  const kinds: string[] = [];
  const write = (command: Command) => {
    kinds.push(command.kind);
    return service.write(command);
  };
  return { kinds, keyValues: { write } };
}

function brief({ count, previous, succeeded }: KeysWritten): unknown {
  return [succeeded, count, previous.map(({ record }) => String.fromCharCode(...record.value))];
}

test("a put is the cheapest command that does what is asked", async () => {
  const { keyValues, kinds } = recorded();
  const put = async (more: object) => brief(await putKey(keyValues, { key, value, ...more }));
  assert.deepEqual(await put({ conditions: ifNew }), [true, 1, []]);
  assert.deepEqual(await put({ conditions: ifNew }), [false, 0, [""]]);
  assert.deepEqual(await put({ conditions: ifNew, ttlMs: 5_000 }), [false, 0, [""]]);
  assert.deepEqual(await put({}), [true, 1, []]);
  const { lease } = await putKey(keyValues, { key, value, ttlMs: 5_000 });
  assert.notEqual(lease, 0n);
  const again = await putKey(keyValues, { key, value: other, lease, returnPrevious: true });
  assert.deepEqual([brief(again), again.lease], [[true, 1, ["1"]], lease]);
  await assert.rejects(put({ ttlMs: 5_000, returnPrevious: true }), { code: "invalid_argument" });
  assert.equal(kinds.join(" "), "transact transact leased-put put leased-put transact");
});

test("a deletion counts its keys, and returns them if asked", async () => {
  const { keyValues, kinds } = recorded();
  for (const each of [key, other]) await putKey(keyValues, { key: each, value });
  const remove = async (more: object) =>
    brief(await deleteKeys(keyValues, { keys: { key }, ...more }));
  const all = { from: key, to: undefined };
  assert.deepEqual(await remove({ conditions: ifNew }), [false, 0, [""]]);
  assert.deepEqual(await remove({ keys: all, conditions: ifNew }), [false, 0, []]);
  assert.deepEqual(await remove({ keys: all, returnPrevious: true }), [true, 2, ["1", "1"]]);
  assert.deepEqual(await remove({}), [true, 0, []]);
  assert.equal(kinds.slice(2).join(" "), "transact transact transact delete");
});
