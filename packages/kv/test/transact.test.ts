/** Transactions in cases that random ones rarely reach; history.test.ts compares those with a model. */
import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import { validateCommand } from "../src/core/commands.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { COMMAND_BYTES_MAX, OPERATIONS_MAX } from "../src/model/command.ts";
import { type KeyOperation, type PutKey, TRANSACT_DEPTH_MAX, type Txn } from "../src/model/txn.ts";
import { apply } from "./apply-command.ts";
import { MapStateStore } from "./map-state-store.ts";

const NOTHING = new Uint8Array(0);

function newState(level = 3): PendingState {
  const state = new PendingState(new MapStateStore());
  apply(state, { kind: "report-state-level", level, members: ["a"] });
  apply(state, { kind: "raise-state-level", level, members: ["a"] });
  return state;
}

const text = (key: string): Uint8Array => new TextEncoder().encode(key);

function put(key: string, value: Uint8Array = NOTHING): PutKey {
  return { kind: "put", key: text(key), value, lease: 0n, returnPrevious: false };
}

function remove(from: string, to?: string): KeyOperation {
  const keys = to === undefined ? { key: text(from) } : { from: text(from), to: text(to) };
  return { kind: "delete", keys, returnPrevious: false };
}

function get(from: string, to: string, returns: "records" | "count" = "records"): KeyOperation {
  const keys = { from: text(from), to: text(to) };
  return { kind: "get", keys, revision: undefined, returns, limit: 0 };
}

function run(success: readonly KeyOperation[], failure: readonly KeyOperation[] = []): Txn {
  return { kind: "transact", conditions: [], success, failure };
}

describe("K60: a transaction that could write a key twice is refused before consensus", () => {
  const refused: readonly (readonly [string, Txn])[] = [
    ["two puts", run([put("d"), put("d")])],
    ["a put and a deletion", run([put("d"), remove("d")])],
    ["a deletion and a put", run([remove("d"), put("d")])],
    ["a deleted range that contains a put", run([remove("c", "e"), put("d")])],
    ["a put, and one within", run([put("d"), run([put("d")])])],
    ["puts in two transactions within", run([run([put("d")]), run([put("d")])])],
    ["a deletion and a put in two within", run([run([remove("d")]), run([put("d")])])],
    ["a put and a deletion in two within", run([run([put("d")]), run([remove("d")])])],
    ["branches of two within", run([run([put("d")]), run([], [put("d")])])],
    ["a branch that does not run", run([], [put("d"), put("d")])],
  ];
  for (const [name, command] of refused) {
    it(`refuses ${name}`, () => {
      assert.match(validateCommand(command) ?? "", /can't write a key twice/);
      const result = apply(newState(), command);
      assert.ok(result.kind === "refused" && result.reason === "invalid");
    });
  }

  const allowed: readonly (readonly [string, Txn])[] = [
    ["both branches", run([put("d")], [put("d")])],
    ["both branches of one within", run([run([put("d")], [remove("a", "z")])])],
    ["a range that ends before the put", run([remove("c", "d"), put("d")])],
    ["two deletions", run([remove("d"), remove("a", "z")])],
  ];
  for (const [name, command] of allowed) {
    it(`allows ${name}`, () => assert.equal(validateCommand(command), undefined));
  }
});

test("K61: a transaction that is refused at its last operation changes nothing", () => {
  const state = newState();
  apply(state, run([put("a"), put("large", new Uint8Array(COMMAND_BYTES_MAX / 4))]));
  const before = state.changes();
  const large = get("large", "largf");
  const old = { ...large, revision: 9 } as KeyOperation;
  const cases: readonly (readonly [KeyOperation[], string, RegExp])[] = [
    [[old], "future-revision", /revision must be at most the latest one, 2, not 9/],
    [
      [{ ...put("none"), value: undefined }],
      "missing-key",
      /keeps the value of a key that does not exist/,
    ],
    [[large, large, large, large], "too-many-keys", /the result must have at most 4194304 bytes/],
  ];
  for (const [operations, reason, message] of cases) {
    const result = apply(state, run([put("b"), remove("a"), ...operations]));
    assert.ok(result.kind === "refused", result.kind);
    assert.equal(result.reason, reason);
    assert.match(result.message, message);
    assert.deepEqual(state.changes(), before);
  }
});

test("K62: the size of a transaction is limited, and so is the number of keys that it looks at", () => {
  const many = Array.from({ length: OPERATIONS_MAX }, (_, place) => put(`k${place}`));
  assert.equal(validateCommand(run(many)), undefined);
  assert.match(validateCommand(run([run(many)])) ?? "", /at most 1024 operations and conditions/);
  let deep = run([]);
  for (let depth = 1; depth < TRANSACT_DEPTH_MAX; depth++) deep = run([deep]);
  assert.equal(apply(newState(), deep).kind, "transact");
  assert.match(validateCommand(run([deep])) ?? "", /at most 32 deep/);

  const state = newState();
  for (let from = 0; from < 100_000; from += 1_000) {
    const keys = Array.from({ length: 1_000 }, (_, place) => put(`k${from + place}`));
    apply(state, run(keys));
  }
  const counted = apply(state, run([get("k", "l", "count")]));
  assert.ok(counted.kind === "transact" && counted.results[0]?.kind === "get");
  assert.equal(counted.results[0].count, 100_000);
  const twice = [
    [get("k", "l", "count"), remove("k1")],
    [remove("k", "l"), get("k1", "k2", "count")],
  ];
  for (const operations of twice) {
    const refused = apply(state, run(operations));
    assert.ok(refused.kind === "refused" && refused.reason === "too-many-keys", refused.kind);
    assert.match(refused.message, /must hold at most 100000 keys together; nothing was executed/);
  }
});

test("K62: from state level 16, keys that a get only counts are in no limit of bytes", () => {
  const outcomesAt = (level: number): (number | string)[] => {
    const names = Array.from({ length: 1_000 }, (_, at) => `k${at}`.padEnd(3_000, "."));
    const state = newState(level);
    apply(state, run(names.map((name) => put(name))));
    const [count, first] = [get("k", "l", "count"), { ...get("k", "l"), limit: 1 }];
    const repeated: readonly (readonly [KeyOperation, number])[] = [
      [count, 17],
      [first, 17],
      [{ ...count, revision: 2 } as KeyOperation, 17],
      [count, 1_001],
    ];
    return repeated.map(([operation, times]) => {
      const result = apply(state, run([...Array(times).fill(operation), put("other")]));
      if (result.kind === "refused") return result.message.replace(/ together.*/, "");
      assert.ok(result.kind === "transact" && result.results[16]?.kind === "get");
      return result.results[16].count;
    });
  };
  const ofBytes = "the keys in the ranges must have at most 50331648 bytes";
  const ofKeys = "the ranges must hold at most 1000000 keys";
  assert.deepEqual(outcomesAt(15), [ofBytes, ofBytes, ofBytes, ofBytes]);
  assert.deepEqual(outcomesAt(16), [1_000, 1_000, ofBytes, ofKeys]);
});
