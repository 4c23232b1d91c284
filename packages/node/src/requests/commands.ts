/** What the receiving node does with a command: it checks it, and serves it as a read if it can. */

import { assert, CaucusError } from "@caucus/base";
import {
  type Command,
  type CommandResult,
  encodeCommand,
  isReadOnly,
  type TransactResult,
  type Txn,
  validateCommand,
  validateSessionTag,
} from "@caucus/kv";
import { commandError } from "../api/refusals.ts";
import type { WriteOptions } from "../api/request-options.ts";

/**
 * Returns the command to propose for a write with these options.
 * @throws CaucusError `invalid_argument`
 */
export function checkedCommand(command: Command, { fencing, session }: WriteOptions): Command {
  const whole = fenced(command, fencing);
  const problem = validateCommand(whole) ?? (session && validateSessionTag(session, whole));
  if (problem === undefined) return whole;
  throw new CaucusError("invalid_argument", problem, { outcome: "not_applied" });
}

/** The bytes that a session tag and a fencing token add to a command, whichever it is. */
export function overheadBytes({ fencing, session }: WriteOptions): number {
  const bare = { kind: "require-auth" } as const;
  return encodeCommand(fenced(bare, fencing), session).length - encodeCommand(bare).length;
}

function fenced(command: Command, fencing: WriteOptions["fencing"]): Command {
  return fencing === undefined ? command : { kind: "fenced", ...fencing, command };
}

/**
 * Whether the transaction can be served as a read. Within a session it can't, because a retry must
 * get the same answer. A fencing token is only ever judged in the log.
 * @throws CaucusError `invalid_argument`
 */
export function isServedAsRead(command: Txn, options: WriteOptions): boolean {
  const { fencing, session } = options;
  if (session !== undefined || fencing !== undefined || !isReadOnly(command)) return false;
  checkedCommand(command, options);
  return true;
}

/** @throws CaucusError if the state has refused the transaction */
export function readResult(result: CommandResult): TransactResult {
  if (result.kind === "refused") throw commandError(result);
  return transactResult({ result });
}

export function transactResult({ result }: { readonly result: CommandResult }): TransactResult {
  assert(result.kind === "transact", "a transaction must have the result of one");
  return result;
}
