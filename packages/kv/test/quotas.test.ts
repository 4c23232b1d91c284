import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import * as fc from "fast-check";
import { COUNTED_KEYS_MAX } from "../src/core/auth/quota-records.ts";
import { findKeys } from "../src/core/keys/find-keys.ts";
import { type Command, prefixEnd, readQuotas } from "../src/index.ts";
import { anyCommand } from "../testing/arbitraries.ts";
import { anyLeaseCommand } from "../testing/lease-arbitraries.ts";
import { anyTransact } from "../testing/transact-arbitraries.ts";
import { put, ROOT, SecuredState } from "./secured-state.ts";

function quota(prefix: string, bytesMax: number | undefined, keysMax: number | undefined): Command {
  return { kind: "set-quota", prefix: encodeUtf8(prefix), bytesMax, keysMax };
}

function assertSums({ state }: SecuredState): void {
  for (const { bytes, keys, prefix, uncountedFrom } of readQuotas(state)) {
    const found = [...findKeys(state, { from: prefix, to: prefixEnd(prefix) })];
    const size = found.reduce(
      (sum, { key, stored }) => sum + key.length + (stored?.valueBytes ?? 0),
      0,
    );
    assert.deepEqual([bytes, keys, uncountedFrom], [size, found.length, undefined]);
  }
}

test("K84: a quota refuses only what raises a sum of its own prefix above the limit", () => {
  const secured = new SecuredState();
  const outcome = (command: Command): string => secured.outcome(ROOT, command);
  outcome(put("a/1", "x".repeat(2_000)));
  outcome(quota("a/", 10, 2));
  const before = secured.state.changes();
  assert.equal(
    outcome({ kind: "batch", operations: [put("b/1"), put("a/2")] }),
    'quota: the prefix "a/" would have 2007 bytes, but its quota is 10; nothing was written',
  );
  assert.deepEqual(secured.state.changes(), before);
  for (const command of [put("b/1"), put("a/1", "x".repeat(500)), put("a/1", ""), put("a/2", "")]) {
    assert.equal(outcome(command), "ok");
  }
  assert.match(outcome(put("a/3", "")), /3 keys, but its quota is 2/);
  outcome(quota("a/", 0, 0));
  assert.equal(outcome(put("a/3", "")), "ok");
});

test("K84: the sums are exact after any commands, and what fits is executed as without a quota", async () => {
  const commands = fc.array(fc.oneof(anyCommand, anyLeaseCommand, anyTransact), { minLength: 20 });
  await fc.assert(
    fc.property(commands, (all) => {
      const [limited, free] = [new SecuredState(), new SecuredState()];
      limited.apply(ROOT, quota("", 0, 3));
      for (const command of all) {
        const result = limited.apply(ROOT, command);
        if (result.kind !== "refused" || result.reason !== "quota")
          assert.deepEqual(result, free.apply(ROOT, command));
        assertSums(limited);
      }
      assert.ok(readQuotas(limited.state).every(({ keys }) => keys <= 3));
    }),
    { numRuns: 50 },
  );
});

test("K84: many keys are counted in steps, while they change", () => {
  const secured = new SecuredState();
  for (let key = 0; key < COUNTED_KEYS_MAX + 10; key++)
    secured.apply(ROOT, put(`a/${1_000 + key}`));
  secured.apply(ROOT, quota("a/", 0, 9_999));
  assert.deepEqual(readQuotas(secured.state)[0]?.uncountedFrom, encodeUtf8("a/3000"));
  for (const key of ["a/0", "a/2999", "a/3000", "a/9"]) secured.apply(ROOT, put(key, "longer"));
  secured.apply(ROOT, quota("a/", 0, 9_999));
  assertSums(secured);
});

test("from state level 16, a change of a quota keeps the limit that it does not name", () => {
  assert.match(new SecuredState(15).outcome(ROOT, quota("a/", 10, undefined)), /^state-level/);
  const secured = new SecuredState(16);
  const limitsAfter = (command: Command) => {
    assert.equal(secured.outcome(ROOT, command), "ok");
    return readQuotas(secured.state).flatMap(({ bytesMax, keysMax }) => [bytesMax, keysMax]);
  };
  assert.deepEqual(limitsAfter(quota("a/", undefined, undefined)), []);
  assert.deepEqual(limitsAfter(quota("a/", 10, undefined)), [10, 0]);
  assert.deepEqual(limitsAfter(quota("a/", undefined, 2)), [10, 2]);
  assert.deepEqual(limitsAfter(quota("a/", 0, undefined)), [0, 2]);
  assert.deepEqual(limitsAfter(quota("a/", undefined, 0)), []);
});
