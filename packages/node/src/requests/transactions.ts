/** Decides how a transaction is served: as a read, or through the log. */
import { assert } from "@caucus/base";
import {
  type BranchResult,
  isReadOnly,
  readTransaction,
  type StateReader,
  type Transact,
  type TransactResult,
} from "@caucus/kv";
import type { WriteOptions, WriteResult } from "../api/kv-service.ts";
import { commandError } from "../api/refusals.ts";
import { checkedCommand } from "./checked-command.ts";

/**
 * Whether the transaction can be served as a read. Within a session it can't, because a retry must
 * get the same answer. A fencing token is only ever judged in the log.
 * @throws CaucusError `invalid_argument`
 */
export function isServedAsRead(command: Transact, options: WriteOptions): boolean {
  const { fencing, session } = options;
  if (session !== undefined || fencing !== undefined || !isReadOnly(command)) return false;
  checkedCommand(command, options);
  return true;
}

/** @throws CaucusError if the state refuses the transaction */
export function readTogether(state: StateReader, command: Transact): TransactResult {
  const result = readTransaction(state, command);
  if (result.kind === "refused") throw commandError(result);
  return transactResult({ result });
}

export function transactResult({ result }: Pick<WriteResult, "result">): TransactResult {
  assert(result.kind === "transact", "a transaction must have the result of one");
  return result;
}

/** Size of the values in a result. */
export function answerBytes({ results }: Pick<BranchResult, "results">): number {
  let bytes = 0;
  for (const result of results) {
    if (result.kind === "transact") bytes += answerBytes(result);
    else if (result.kind === "get") {
      for (const { record } of result.entries) bytes += record.value.length;
    }
  }
  return bytes;
}
