/** Checks a transaction before it is proposed, and again when it is applied. */
import { COMMAND_BYTES_MAX, OPERATIONS_MAX } from "../../model/command.ts";
import type { KeySelection } from "../../model/key-range.ts";
import {
  type KeyCondition,
  type KeyOperation,
  TRANSACT_DEPTH_MAX,
  type Txn,
} from "../../model/txn.ts";
import {
  boundProblem,
  keyProblem,
  newKeyProblem,
  numberProblem,
  u64Problem,
  valueProblem,
} from "../validate-fields.ts";
import { hasDuplicateKey } from "./duplicate-keys.ts";

/** What a transaction and those within it contain. */
interface Size {
  items: number;
  bytes: number;
}

/** Returns the reason why a transaction is invalid, or undefined if it is valid. */
export function txnProblem(command: Txn): string | undefined {
  const size = { items: 0, bytes: 0 };
  const problem = branchesProblem(command, "", 1, size);
  if (problem !== undefined) return problem;
  if (size.bytes > COMMAND_BYTES_MAX) {
    return `keys and values must have at most ${COMMAND_BYTES_MAX} bytes in total, not ${size.bytes}`;
  }
  if (!hasDuplicateKey(command)) return undefined;
  return "a transaction can't write a key twice; only `success` and `failure` of the same one may both write it";
}

function branchesProblem(
  { conditions, failure, success }: Txn,
  path: string,
  depth: number,
  size: Size,
): string | undefined {
  if (depth > TRANSACT_DEPTH_MAX) {
    return `transactions must be at most ${TRANSACT_DEPTH_MAX} deep within each other`;
  }
  size.items += conditions.length + success.length + failure.length;
  if (size.items > OPERATIONS_MAX) {
    return `the transaction must have at most ${OPERATIONS_MAX} operations and conditions, also within others`;
  }
  for (const condition of conditions) {
    const problem = conditionProblem(condition, size);
    if (problem !== undefined)
      return `${path}conditions[${conditions.indexOf(condition)}].${problem}`;
  }
  return (
    branchProblem(success, `${path}success`, depth, size) ??
    branchProblem(failure, `${path}failure`, depth, size)
  );
}

/** Names a place only for a problem, because every member checks every transaction. */
function branchProblem(
  operations: readonly KeyOperation[],
  path: string,
  depth: number,
  size: Size,
): string | undefined {
  for (let place = 0; place < operations.length; place++) {
    const operation = operations[place] as KeyOperation;
    if (operation.kind === "transact") {
      const problem = branchesProblem(operation, `${path}[${place}].`, depth + 1, size);
      if (problem !== undefined) return problem;
    } else {
      const problem = operationProblem(operation, size);
      if (problem !== undefined) return `${path}[${place}].${problem}`;
    }
  }
  return undefined;
}

function conditionProblem({ field, keys, operand }: KeyCondition, size: Size): string | undefined {
  const problem = keysProblem(keys, size);
  if (problem !== undefined || field === "lease") return problem;
  if (field !== "value") return numberProblem("operand", operand, 0);
  size.bytes += operand.length;
  return valueProblem("operand", operand);
}

function operationProblem(operation: Exclude<KeyOperation, Txn>, size: Size): string | undefined {
  if (operation.kind === "put") {
    const { flags, key, value } = operation;
    size.bytes += key.length + (value?.length ?? 0);
    return (
      newKeyProblem("key", key) ??
      (value && valueProblem("value", value)) ??
      (flags === undefined ? undefined : u64Problem("flags", flags))
    );
  }
  const problem = keysProblem(operation.keys, size);
  if (problem !== undefined || operation.kind === "delete") return problem;
  const { limit, revision } = operation;
  return (
    numberProblem("limit", limit, 0) ??
    (revision === undefined ? undefined : numberProblem("revision", revision, 1))
  );
}

function keysProblem(keys: KeySelection, size: Size): string | undefined {
  if ("key" in keys) {
    size.bytes += keys.key.length;
    return keyProblem("key", keys.key);
  }
  size.bytes += keys.from.length + (keys.to?.length ?? 0);
  return boundProblem("from", keys.from) ?? boundProblem("to", keys.to);
}
