/** All kinds of commands, and the questions that each of them answers. */

import {
  assert,
  assertNever,
  type ByteReader,
  type ByteWriter,
  DecodeError,
  finishSteps,
} from "@caucus/base";
import type { Command, FencedCommand, SessionTag } from "../model/command.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";
import type { StateCounters } from "../model/state-records.ts";
import { type Field, struct } from "../wire/field-codec.ts";
import { TOKEN } from "../wire/lock-codec.ts";
import { AUTH_COMMANDS } from "./auth/auth-commands.ts";
import { onKeys, type RequiredPermission } from "./auth/required-permission.ts";
import { THROTTLE_COMMANDS } from "./auth/throttles.ts";
import { AUTOPILOT_COMMANDS } from "./autopilot-commands.ts";
import { BACKUP_COMMANDS } from "./backup/backup-status.ts";
import { CLIENT_ADDRESS_COMMANDS } from "./client-addresses.ts";
import {
  type CommandFamily,
  type CommandFormat,
  type CommandType,
  type Executed,
  type Execution,
  inSteps,
} from "./command-type.ts";
import { CONSUL_COMMANDS } from "./consul/consul-commands.ts";
import { DELETION_COMMANDS } from "./deletions/sliced-deletion.ts";
import { HISTORY_COMMANDS } from "./history/history-commands.ts";
import { KEY_COMMANDS } from "./keys/key-commands.ts";
import { LEASE_COMMANDS } from "./leases/lease-commands.ts";
import { LEGACY_COMMANDS } from "./legacy/legacy-commands.ts";
import { LEVEL_COMMANDS } from "./level-commands.ts";
import { fencedOut, LOCK_COMMANDS, lockProblem } from "./locks/lock-commands.ts";
import { claimRange, holdsLock } from "./locks/lock-queue.ts";
import { MEMBERSHIP_COMMANDS } from "./membership-commands.ts";
import type { PendingState } from "./pending-state.ts";
import { ENTRY_COMMANDS } from "./registry/entry-command.ts";
import { INSTANCE_COMMANDS } from "./registry/instance-commands.ts";
import { NODE_COMMANDS } from "./registry/node-commands.ts";
import { SESSION_COMMANDS } from "./sessions.ts";
import { numberProblem } from "./validate-fields.ts";

/** Wraps a command of any family. */
const FENCED: CommandType<FencedCommand> = {
  number: 22,
  level: STATE_LEVEL.locks,
  fields: { ...TOKEN, command: { write: writeCommand, read: readFenced } },
  problem(fenced, level) {
    const { command } = fenced;
    const mayNameLock = command.kind !== "fenced" && !typeOf(command).isStandalone;
    return (
      lockProblem(fenced) ??
      (mayNameLock
        ? validateCommand(command, level)
        : `a ${command.kind} command can't name a lock`)
    );
  },
  permissions: ({ command, lock }) => [
    ...requiredPermissions(command),
    onKeys("read", claimRange(lock)),
  ],
  needsDiskSpace: ({ command }) => needsDiskSpace(command),
  execute: (state, counters, command) =>
    holdsLock(state, command)
      ? beginExecution(state, counters, command.command)
      : fencedOut(counters, command),
};

const TYPES: CommandFamily<Command> = {
  ...KEY_COMMANDS,
  ...DELETION_COMMANDS,
  ...LEASE_COMMANDS,
  ...LOCK_COMMANDS,
  ...HISTORY_COMMANDS,
  ...SESSION_COMMANDS,
  ...AUTH_COMMANDS,
  ...THROTTLE_COMMANDS,
  ...MEMBERSHIP_COMMANDS,
  ...LEVEL_COMMANDS,
  ...BACKUP_COMMANDS,
  ...CLIENT_ADDRESS_COMMANDS,
  ...AUTOPILOT_COMMANDS,
  ...INSTANCE_COMMANDS,
  ...NODE_COMMANDS,
  ...ENTRY_COMMANDS,
  ...CONSUL_COMMANDS,
  ...LEGACY_COMMANDS,
  fenced: FENCED,
};

/** By the numbers of the commands. */
const CODECS = new Map<number, Field<Command>>();
for (const [kind, type] of Object.entries(TYPES)) {
  for (const { fields, number } of type.variant === undefined ? [type] : [type, type.variant]) {
    assert(!CODECS.has(number), "each kind of command has a number of its own");
    CODECS.set(number, struct<Command>(fields, kind));
  }
}

function typeOf(command: Command): CommandType<Command> {
  return (TYPES[command.kind] as CommandType<Command>) ?? assertNever(command as never);
}

export function wireFormOf(command: Command): CommandFormat<Command> {
  const type = typeOf(command);
  return type.variant?.isFor(command) ? type.variant : type;
}

export function writeCommand(writer: ByteWriter, command: Command): void {
  const { number } = wireFormOf(command);
  writer.u8(number);
  codecOf(number).write(writer, command);
}

export function codecOf(number: number): Field<Command> {
  const codec = CODECS.get(number);
  if (codec === undefined) throw new DecodeError(`command kind ${number} is unknown`);
  return codec;
}

/** Whether the command with this number can be an `end-lease`, or contain one. */
export function mayEndLease(number: number): boolean {
  return number === TYPES["end-lease"].number || number === FENCED.number;
}

function readFenced(reader: ByteReader): Command {
  const number = reader.u8();
  if (number === FENCED.number) throw new DecodeError("a fenced command can't contain another one");
  return codecOf(number).read(reader);
}

/**
 * Returns the reason why the command is invalid, or undefined if it is valid. Replicas run the same
 * check as the nodes that receive requests, but by the `level` of their state.
 */
export function validateCommand(
  command: Command,
  level: number = KNOWN_STATE_LEVEL,
): string | undefined {
  return typeOf(command).problem(command, level);
}

/** Like {@link validateCommand}, but checks the session tag of a command. */
export function validateSessionTag(tag: SessionTag, command: Command): string | undefined {
  if (typeOf(command).isStandalone) return `a ${command.kind} command can't have a session`;
  const problem =
    numberProblem("session", tag.session, 1) ??
    numberProblem("sequence", tag.sequence, 1) ??
    numberProblem("lowestUnanswered", tag.lowestUnanswered, 1);
  if (problem !== undefined) return problem;
  if (tag.lowestUnanswered <= tag.sequence) return undefined;
  return `lowestUnanswered must be at most the sequence, ${tag.sequence}, not ${tag.lowestUnanswered}`;
}

/** What a principal needs to have the command executed. */
export function requiredPermissions(
  command: Command,
  tag?: SessionTag,
): readonly RequiredPermission[] {
  const own = typeOf(command).permissions(command);
  return tag === undefined ? own : [...own, { kind: "session", session: tag.session }];
}

/**
 * Whether a leader must not propose the command while the disks are full. Applying a command never
 * asks this: replicas have different disks.
 */
export function needsDiskSpace(command: Command): boolean {
  const needs = typeOf(command).needsDiskSpace;
  return typeof needs === "boolean" ? needs : needs(command);
}

/** Whether the command waits if it touches an open deletion. */
export function isGuarded(command: Command): boolean {
  return typeOf(command).isUnguarded !== true;
}

/** `apply.ts` has already validated and admitted the command. */
export function beginExecution(
  state: PendingState,
  counters: StateCounters,
  command: Command,
): Execution {
  return typeOf(command).execute(state, counters, command);
}

/** Executes a valid command at once. */
export function execute(state: PendingState, counters: StateCounters, command: Command): Executed {
  return finishSteps(inSteps(beginExecution(state, counters, command)));
}
