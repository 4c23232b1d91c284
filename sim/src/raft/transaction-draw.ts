/** Draws the transactions of clients: small ones on few keys, so that their parts affect each other. */
import {
  type Comparison,
  type KeyCondition,
  type KeyOperation,
  type KeySelection,
  type Txn,
  validateCommand,
} from "@caucus/kv";
import type { Dice } from "../kernel/dice.ts";

/** From what transactions are made. */
export interface TransactionMaterial {
  readonly dice: Dice;
  readonly keys: readonly Uint8Array[];
  /** The end of the range that holds all keys. */
  readonly rangeEnd: Uint8Array;
  readonly newValue: () => Uint8Array;
  /** A revision that can be read, unless it has been compacted. */
  readonly revision: number;
  /** Leases 1 to this may exist. */
  readonly leases: number;
}

const OPERATIONS_MAX = 4;
const CONDITIONS_MAX = 2;
const COMPARISONS: readonly Comparison[] = ["equal", "not-equal", "greater", "less"];

/** Draws a valid transaction, which may have another one within it. */
export function drawTransaction(material: TransactionMaterial): Txn {
  for (;;) {
    const transaction = draw(material, true);
    // Those that write a key twice are refused before consensus.
    if (validateCommand(transaction) === undefined) return transaction;
  }
}

function draw(material: TransactionMaterial, mayNest: boolean): Txn {
  const { dice } = material;
  const operations = (): KeyOperation[] =>
    times(dice.integer(OPERATIONS_MAX + 1), () => drawOperation(material, mayNest));
  return {
    kind: "transact",
    // Those of a transaction within another one must not see what the other one has written.
    conditions: times(dice.between(mayNest ? 0 : 1, CONDITIONS_MAX), () => drawCondition(material)),
    success: operations(),
    failure: operations(),
  };
}

function drawCondition(material: TransactionMaterial): KeyCondition {
  const { dice, leases, newValue, revision } = material;
  const condition = { keys: drawKeys(material), comparison: dice.pick(COMPARISONS) };
  switch (dice.integer(6)) {
    case 0:
      return { ...condition, field: "value", operand: newValue() };
    case 1:
      return { ...condition, field: "version", operand: dice.integer(3) };
    case 2:
      return { ...condition, field: "lease", operand: BigInt(dice.integer(leases + 1)) };
    default: {
      const field = dice.pick(["createRevision", "modRevision"] as const);
      return { ...condition, field, operand: revision };
    }
  }
}

function drawOperation(material: TransactionMaterial, mayNest: boolean): KeyOperation {
  const { dice, keys, leases, newValue, revision } = material;
  switch (dice.integer(mayNest ? 6 : 4)) {
    case 0:
    case 1:
      return {
        kind: "put",
        key: dice.pick(keys),
        value: dice.chance(0.9) ? newValue() : undefined,
        lease: dice.pick([0n, 0n, 0n, undefined, BigInt(dice.between(1, leases))]),
        returnPrevious: dice.chance(0.5),
      };
    case 2:
      return { kind: "delete", keys: drawKeys(material), returnPrevious: dice.chance(0.5) };
    case 3:
      return {
        kind: "get",
        keys: drawKeys(material),
        revision: dice.chance(0.2) ? revision : undefined,
        returns: dice.pick(["records", "keys", "count"]),
        limit: dice.integer(3),
      };
    default:
      return draw(material, false);
  }
}

function drawKeys({ dice, keys, rangeEnd }: TransactionMaterial): KeySelection {
  const key = dice.pick(keys);
  return dice.chance(0.7) ? { key } : { from: key, to: rangeEnd };
}

function times<Item>(count: number, make: () => Item): Item[] {
  return Array.from({ length: count }, make);
}
