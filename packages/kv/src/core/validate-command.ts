import { assertNever } from "@caucus/base";
import { isAuthCommand } from "../model/auth-command.ts";
import {
  COMMAND_BYTES_MAX,
  type Command,
  type Condition,
  MEMBER_KEY_BYTES_MAX,
  NODE_ADDRESS_BYTES_MAX,
  OPERATIONS_MAX,
  type Operation,
  type RaiseStateLevel,
  type ReportStateLevel,
  type SessionTag,
  type SetMembershipPolicy,
  type SetRetention,
  STATE_LEVEL_MAX,
} from "../model/command.ts";
import { isLockCommand } from "../model/lock-command.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";
import { guardedBy } from "../model/transact.ts";
import { authProblem } from "./auth/validate-auth.ts";
import { backupStatusProblem } from "./backup/backup-status.ts";
import { leaseProblem } from "./leases/validate-lease.ts";
import { lockProblem } from "./locks/validate-lock.ts";
import { transactProblem } from "./transact/validate-transact.ts";
import {
  boundProblem,
  keyProblem,
  newKeyProblem,
  numberProblem,
  valueProblem,
} from "./validate-fields.ts";

/**
 * Returns the reason why the command is invalid, or undefined if it is valid. The reason
 * names the field, its size and what is allowed. Replicas run the same check as the
 * nodes that receive requests; they leave out `level`, the state level that decides about it.
 */
export function validateCommand(
  command: Command,
  level: number = KNOWN_STATE_LEVEL,
): string | undefined {
  if (isLockCommand(command)) return lockProblem(command);
  if (isAuthCommand(command)) return authProblem(command);
  const newKey = level < STATE_LEVEL.history ? keyProblem : newKeyProblem;
  switch (command.kind) {
    case "put":
    case "get-and-set":
      return newKey("key", command.key) ?? valueProblem("value", command.value);
    case "delete":
      return keyProblem("key", command.key);
    case "delete-range":
      return boundProblem("from", command.from) ?? boundProblem("to", command.to);
    case "batch":
      return operationsProblem([["operations", command.operations]], [], newKey);
    case "transaction":
      return operationsProblem(
        [
          ["then", command.then],
          ["otherwise", command.otherwise],
        ],
        command.conditions,
        newKey,
      );
    case "transact":
      return transactProblem(command);
    case "compare-and-set":
      return (
        newKey("key", command.key) ??
        numberProblem("expectedVersion", command.expectedVersion, 0) ??
        valueProblem("value", command.value)
      );
    case "set-node":
      return numberProblem("label", command.label, 1) ?? addressProblem(command.address);
    case "open-session":
    case "sweep-history":
      return undefined;
    case "grant-lease":
    case "end-lease":
    case "expire-leases":
    case "checkpoint-leases":
      return leaseProblem(command);
    case "leased-put":
      return (
        newKey("key", command.key) ??
        valueProblem("value", command.value) ??
        leaseProblem(command) ??
        transactProblem(guardedBy(command))
      );
    case "fenced":
      return lockProblem(command) ?? fencedProblem(command.command, level);
    case "close-session":
      return numberProblem("session", command.session, 1);
    case "compact":
      return numberProblem("revision", command.revision, 1);
    case "set-retention":
      return retentionProblem(command);
    case "set-backup-status":
      return backupStatusProblem(command.status);
    case "set-membership-policy":
      return policyProblem(command);
    case "report-state-level":
    case "raise-state-level":
      return levelProblem(command);
    default:
      return assertNever(command);
  }
}

const UNTAGGED: ReadonlySet<Command["kind"]> = new Set([
  "open-session",
  "close-session",
  "report-state-level",
  "raise-state-level",
  "sweep-history",
  "expire-leases",
  "checkpoint-leases",
]);

/** Like {@link validateCommand}, but checks the session tag of a command. */
export function validateSessionTag(tag: SessionTag, command: Command): string | undefined {
  if (UNTAGGED.has(command.kind)) return `a ${command.kind} command can't have a session`;
  const problem =
    numberProblem("session", tag.session, 1) ??
    numberProblem("sequence", tag.sequence, 1) ??
    numberProblem("lowestUnanswered", tag.lowestUnanswered, 1);
  if (problem !== undefined) return problem;
  if (tag.lowestUnanswered <= tag.sequence) return undefined;
  return `lowestUnanswered must be at most the sequence, ${tag.sequence}, not ${tag.lowestUnanswered}`;
}

function fencedProblem(command: Command, level: number): string | undefined {
  const { kind } = command;
  if (kind === "fenced" || UNTAGGED.has(kind)) return `a ${kind} command can't name a lock`;
  return validateCommand(command, level);
}

function addressProblem(address: string): string | undefined {
  const bytes = utf8Bytes(address);
  if (bytes > 0 && bytes <= NODE_ADDRESS_BYTES_MAX) return undefined;
  return `address must have 1 to ${NODE_ADDRESS_BYTES_MAX} bytes, not ${bytes}`;
}

function levelProblem({ level, members }: ReportStateLevel | RaiseStateLevel): string | undefined {
  if (!Number.isSafeInteger(level) || level < 1 || level > STATE_LEVEL_MAX) {
    return `level must be an integer from 1 to ${STATE_LEVEL_MAX}, not ${level}`;
  }
  if (members.length < 1 || members.length > OPERATIONS_MAX) {
    return `members must have 1 to ${OPERATIONS_MAX} keys, not ${members.length}`;
  }
  const place = members.findIndex((member) => utf8Bytes(member) > MEMBER_KEY_BYTES_MAX);
  if (place === -1) return undefined;
  return `members[${place}] must have at most ${MEMBER_KEY_BYTES_MAX} bytes`;
}

function retentionProblem(retention: SetRetention): string | undefined {
  for (const field of ["revisionsMax", "ageMaxMs", "bytesMax"] as const) {
    const value = retention[field];
    const problem = value === undefined ? undefined : numberProblem(field, value, 0);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function policyProblem({ pause, readmit }: SetMembershipPolicy): string | undefined {
  for (const [field, labels] of [
    ["pause", pause],
    ["readmit", readmit],
  ] as const) {
    if (labels.length > OPERATIONS_MAX) {
      return `${field} must have at most ${OPERATIONS_MAX} labels, not ${labels.length}`;
    }
    for (const [place, label] of labels.entries()) {
      const problem = numberProblem(`${field}[${place}]`, label, 1);
      if (problem !== undefined) return problem;
    }
  }
  const both = pause.find((label) => readmit.includes(label));
  return both === undefined ? undefined : `label ${both} can't be in both pause and readmit`;
}

function operationsProblem(
  branches: readonly (readonly [string, readonly Operation[]])[],
  conditions: readonly Condition[],
  newKey: typeof keyProblem,
): string | undefined {
  const count = branches.reduce((sum, [, branch]) => sum + branch.length, conditions.length);
  if (count > OPERATIONS_MAX) {
    return `the command must have at most ${OPERATIONS_MAX} operations and conditions, not ${count}`;
  }
  let bytes = 0;
  const lists = [["conditions", conditions] as const, ...branches];
  for (const [list, items] of lists) {
    for (const [place, item] of items.entries()) {
      const value = "value" in item ? item.value : undefined;
      const problem =
        (item.kind === "put" ? newKey : keyProblem)(`${list}[${place}].key`, item.key) ??
        (value === undefined ? undefined : valueProblem(`${list}[${place}].value`, value));
      if (problem !== undefined) return problem;
      bytes += item.key.length + (value === undefined ? 0 : value.length);
    }
  }
  if (bytes <= COMMAND_BYTES_MAX) return undefined;
  return `keys and values must have at most ${COMMAND_BYTES_MAX} bytes in total, not ${bytes}`;
}

/**
 * Returns the number of bytes that TextEncoder would produce. A lone surrogate becomes
 * U+FFFD, which has three bytes.
 */
function utf8Bytes(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) as number;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes;
}
