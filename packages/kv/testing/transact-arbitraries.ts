/** Generators of random transactions and their results. */
import * as fc from "fast-check";
import type { KeySelection } from "../src/model/key-range.ts";
import type { CommandResult, OperationResult } from "../src/model/result.ts";
import type { KeyCondition, KeyOperation, Txn } from "../src/model/txn.ts";
import { anyComparison, anyKey, anyRecord, anyValue, record } from "./arbitraries.ts";

const anyKeys: fc.Arbitrary<KeySelection> = fc.oneof(
  { arbitrary: record({ key: anyKey }), weight: 3 },
  record({
    from: fc.oneof(anyKey, fc.constant(new Uint8Array(0))),
    to: fc.option(anyKey, { nil: undefined }),
  }),
);

export const anyKeyCondition: fc.Arbitrary<KeyCondition> = fc.oneof(
  record({
    field: fc.constant("value" as const),
    comparison: anyComparison,
    keys: anyKeys,
    operand: anyValue,
  }),
  record({
    field: fc.constantFrom("version" as const, "createRevision" as const, "modRevision" as const),
    comparison: anyComparison,
    keys: anyKeys,
    operand: fc.nat({ max: 5 }),
  }),
  record({
    field: fc.constant("lease" as const),
    comparison: anyComparison,
    keys: anyKeys,
    operand: fc.constantFrom(0n, 1n, 2n ** 64n - 1n),
  }),
);

const kept = { nil: undefined, freq: 4 };

const anyOperation: fc.Arbitrary<Exclude<KeyOperation, Txn>> = fc.oneof(
  record({
    kind: fc.constant("get" as const),
    keys: anyKeys,
    revision: fc.option(fc.integer({ min: 1, max: 12 }), { nil: undefined, freq: 1 }),
    returns: fc.constantFrom("records" as const, "keys" as const, "count" as const),
    limit: fc.nat({ max: 3 }),
  }),
  record({
    kind: fc.constant("put" as const),
    key: anyKey,
    value: fc.option(anyValue, kept),
    lease: fc.option(fc.constantFrom(0n, 0n, 1n, 2n), kept),
    returnPrevious: fc.boolean(),
  }),
  record({ kind: fc.constant("delete" as const), keys: anyKeys, returnPrevious: fc.boolean() }),
);

function transactionsOf(operation: fc.Arbitrary<KeyOperation>): fc.Arbitrary<Txn> {
  const branch = fc.array(operation, { maxLength: 4 });
  return record({
    kind: fc.constant("transact" as const),
    conditions: fc.array(anyKeyCondition, { maxLength: 2 }),
    success: branch,
    failure: branch,
  });
}

export const anyTransact: fc.Arbitrary<Txn> = transactionsOf(
  fc.oneof(
    { arbitrary: anyOperation, weight: 6 },
    { arbitrary: transactionsOf(anyOperation), weight: 1 },
  ),
);

const entries = fc.array(record({ key: anyKey, record: anyRecord }), { maxLength: 3 });
const count = fc.nat({ max: 300 });

const anyOperationResult: fc.Arbitrary<OperationResult> = fc.oneof(
  record({ kind: fc.constant("get" as const), count, hasValues: fc.boolean(), entries }),
  record({ kind: fc.constant("put" as const), previous: entries }),
  record({ kind: fc.constant("delete" as const), count, previous: entries }),
);

const results = fc.array(
  fc.oneof(
    anyOperationResult,
    record({
      kind: fc.constant("transact" as const),
      succeeded: fc.boolean(),
      results: fc.array(anyOperationResult, { maxLength: 2 }),
    }),
  ),
  { maxLength: 3 },
);

export const anyTransactResult: fc.Arbitrary<CommandResult> = record({
  kind: fc.constant("transact" as const),
  revision: fc.maxSafeNat(),
  succeeded: fc.boolean(),
  isComplete: fc.boolean(),
  results,
});
