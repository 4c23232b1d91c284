/**
 * Encodes and decodes commands (see docs/wire/kv.md). A follower forwards the bytes of
 * `encodeCommand` to the leader, which makes a log entry of them (see envelope-codec.ts).
 */
import { assertNever, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { type AuthCommand, isAuthCommand } from "../model/auth-command.ts";
import type { KeyCommand } from "../model/command.ts";
import {
  type CloseSession,
  type Command,
  type Compact,
  type FencedCommand,
  MEMBER_KEY_BYTES_MAX,
  NODE_ADDRESS_BYTES_MAX,
  OLD_KEY_BYTES_MAX,
  type SessionTag,
  type SetRetention,
  type SweepHistory,
  VALUE_BYTES_MAX,
} from "../model/command.ts";
import type { LeaseCommand } from "../model/lease-command.ts";
import { isLockCommand, type LockCommand } from "../model/lock-command.ts";
import { KNOWN_STATE_LEVEL } from "../model/state-level.ts";
import type { Transact } from "../model/transact.ts";
import { readAuthCommand, writeAuthCommand } from "./auth-codec.ts";
import { readBackupFields, writeBackupFields } from "./backup-codec.ts";
import { readFormatVersion } from "./format-version.ts";
import { readLeaseCommand, writeLeaseCommand } from "./lease-codec.ts";
import { readLockCommand, readToken, writeLockCommand, writeToken } from "./lock-codec.ts";
import {
  readConditions,
  readOperations,
  writeConditions,
  writeOperations,
} from "./operation-codec.ts";
import { readOptional, writeOptional } from "./optional-number.ts";
import { readTransact, writeTransact } from "./transact-codec.ts";

/**
 * A command's format is one above the state level that it needs, except that level 1 has formats 1
 * and 2. Until the state reaches that level, every member refuses the command, whatever its build.
 */
export const COMMAND_FORMAT: number = KNOWN_STATE_LEVEL + 1;

/** The commands' numbers on the wire. Never reuse one. */
const PUT = 1;
const DELETE = 2;
const DELETE_RANGE = 3;
const BATCH = 4;
const TRANSACTION = 5;
const GET_AND_SET = 6;
const COMPARE_AND_SET = 7;
const SET_NODE = 8;
const OPEN_SESSION = 9;
/** Since command format 2. */
const SET_MEMBERSHIP_POLICY = 10;
const REPORT_STATE_LEVEL = 11;
const RAISE_STATE_LEVEL = 12;
/** Since command format 4. */
const COMPACT = 13;
const SWEEP_HISTORY = 14;
const SET_RETENTION = 15;
/** 16 to 19 are in lease-codec.ts. */
const TRANSACT = 20;
const CLOSE_SESSION = 21;
/** Since command format 5. 23 to 27 are in lock-codec.ts, 28 in lease-codec.ts, more in auth-codec.ts. */
const FENCED = 22;
/** Since command format 7. */
const SET_BACKUP_STATUS = 34;

/** A command and, if it has one, the session tag that makes it exactly-once. */
export interface TaggedCommand {
  readonly command: Command;
  readonly session: SessionTag | undefined;
}

/** Encodes a command in the form that is sent to the leader. Call `validateCommand` first. */
export function encodeCommand(command: Command, session?: SessionTag): Uint8Array {
  const writer = ByteWriter.pooled(estimateBytes(command));
  writeTaggedCommand(writer, command, session);
  return writer.finish();
}

/**
 * Decodes a command. Its keys and values are views into `bytes`.
 * @throws DecodeError, or its subclass NewerFormatError
 */
export function decodeCommand(bytes: Uint8Array): TaggedCommand {
  const reader = new ByteReader(bytes);
  const session = readSessionTag(reader);
  const command = readCommand(reader, reader.u8());
  reader.end();
  // Otherwise this build would execute what an older member can't read.
  if (formatOf(command) - 1 > levelOfCommand(bytes)) {
    throw new DecodeError(`${command.kind} must have format ${formatOf(command)}, not ${bytes[0]}`);
  }
  return { command, session };
}

/** Returns the encoded command without its session tag, as a view. */
export function commandBody(command: Uint8Array): Uint8Array {
  const reader = new ByteReader(command);
  readSessionTag(reader);
  return reader.raw(reader.remaining);
}

/** Returns the state level that an encoded command needs. */
export function levelOfCommand(command: Uint8Array): number {
  return Math.max(1, (command[0] ?? 0) - 1);
}

/** Writes what {@link encodeCommand} returns. */
export function writeTaggedCommand(
  writer: ByteWriter,
  command: Command,
  session: SessionTag | undefined,
): void {
  writer.u8(formatOf(command));
  writer.boolean(session !== undefined);
  if (session !== undefined) {
    writer.varint(session.session);
    writer.varint(session.sequence);
    writer.varint(session.lowestUnanswered);
  }
  writeCommand(writer, command);
}

function formatOf(command: Command): number {
  const { kind } = command;
  switch (kind) {
    case "set-membership-policy":
    case "report-state-level":
    case "raise-state-level":
      return 2;
    case "compact":
    case "sweep-history":
    case "set-retention":
    case "grant-lease":
    case "end-lease":
    case "checkpoint-leases":
    case "transact":
    case "close-session":
      return 4;
    case "leased-put":
      return command.conditions.length === 0 ? 4 : 5;
    case "fenced":
      return Math.max(5, formatOf(command.command));
    case "set-backup-status":
      return 7;
    case "expire-leases":
      return 9;
    default:
      if (isAuthCommand(command)) return 6;
      return isLockCommand(command) ? 5 : 1;
  }
}

function readSessionTag(reader: ByteReader): SessionTag | undefined {
  readFormatVersion(reader, "command", COMMAND_FORMAT);
  return reader.boolean()
    ? { session: reader.varint(), sequence: reader.varint(), lowestUnanswered: reader.varint() }
    : undefined;
}

function writeCommand(writer: ByteWriter, command: Command): void {
  switch (command.kind) {
    case "put":
    case "get-and-set":
      writer.u8(command.kind === "put" ? PUT : GET_AND_SET);
      writer.bytes(command.key);
      writer.bytes(command.value);
      return;
    case "delete":
      writer.u8(DELETE);
      writer.bytes(command.key);
      return;
    case "delete-range":
      writer.u8(DELETE_RANGE);
      writer.bytes(command.from);
      writer.boolean(command.to !== undefined);
      if (command.to !== undefined) writer.bytes(command.to);
      return;
    case "batch":
      writer.u8(BATCH);
      writeOperations(writer, command.operations);
      return;
    case "transaction":
      writer.u8(TRANSACTION);
      writer.boolean(command.returnPrevious);
      writeConditions(writer, command.conditions);
      writeOperations(writer, command.then);
      writeOperations(writer, command.otherwise);
      return;
    case "compare-and-set":
      writer.u8(COMPARE_AND_SET);
      writer.bytes(command.key);
      writer.varint(command.expectedVersion);
      writer.bytes(command.value);
      return;
    case "grant-lease":
    case "end-lease":
    case "expire-leases":
    case "checkpoint-leases":
    case "leased-put":
      writeLeaseCommand(writer, command);
      return;
    case "fenced":
      writer.u8(FENCED);
      writeToken(writer, command);
      writeCommand(writer, command.command);
      return;
    default:
      if (isLockCommand(command)) writeLockCommand(writer, command);
      else if (isAuthCommand(command)) writeAuthCommand(writer, command);
      else writeClusterCommand(writer, command);
  }
}

/** Writes a command that changes neither keys nor leases. */
function writeClusterCommand(
  writer: ByteWriter,
  command: Exclude<Command, KeyCommand | LeaseCommand | LockCommand | AuthCommand | FencedCommand>,
): void {
  switch (command.kind) {
    case "set-node":
      writer.u8(SET_NODE);
      writer.varint(command.label);
      writer.string(command.address);
      return;
    case "open-session":
      writer.u8(OPEN_SESSION);
      return;
    case "set-membership-policy":
      writer.u8(SET_MEMBERSHIP_POLICY);
      writer.u8(command.automatic === undefined ? UNCHANGED : Number(command.automatic));
      writeLabels(writer, command.pause);
      writeLabels(writer, command.readmit);
      return;
    case "report-state-level":
    case "raise-state-level":
      writer.u8(command.kind === "report-state-level" ? REPORT_STATE_LEVEL : RAISE_STATE_LEVEL);
      writer.varint(command.level);
      writer.varint(command.members.length);
      for (const member of command.members) writer.string(member);
      return;
    case "set-backup-status":
      writer.u8(SET_BACKUP_STATUS);
      writeBackupFields(writer, command.status);
      return;
    default:
      writeCommandOfLevel3(writer, command);
  }
}

function writeCommandOfLevel3(
  writer: ByteWriter,
  command: Compact | SweepHistory | SetRetention | Transact | CloseSession,
): void {
  switch (command.kind) {
    case "compact":
      writer.u8(COMPACT);
      writer.varint(command.revision);
      return;
    case "sweep-history":
      writer.u8(SWEEP_HISTORY);
      return;
    case "set-retention":
      writer.u8(SET_RETENTION);
      writeOptional(writer, command.revisionsMax);
      writeOptional(writer, command.ageMaxMs);
      writeOptional(writer, command.bytesMax);
      return;
    case "transact":
      writer.u8(TRANSACT);
      writeTransact(writer, command);
      return;
    case "close-session":
      writer.u8(CLOSE_SESSION);
      writer.varint(command.session);
      return;
    default:
      assertNever(command);
  }
}

function readCommand(reader: ByteReader, number: number): Command {
  switch (number) {
    case PUT:
      return { kind: "put", key: readKey(reader), value: readValue(reader) };
    case GET_AND_SET:
      return { kind: "get-and-set", key: readKey(reader), value: readValue(reader) };
    case DELETE:
      return { kind: "delete", key: readKey(reader) };
    case DELETE_RANGE: {
      const from = readKey(reader);
      return { kind: "delete-range", from, to: reader.boolean() ? readKey(reader) : undefined };
    }
    case BATCH:
      return { kind: "batch", operations: readOperations(reader) };
    case TRANSACTION: {
      const returnPrevious = reader.boolean();
      const conditions = readConditions(reader);
      const then = readOperations(reader);
      const otherwise = readOperations(reader);
      return { kind: "transaction", conditions, then, otherwise, returnPrevious };
    }
    case COMPARE_AND_SET: {
      const key = readKey(reader);
      const expectedVersion = reader.varint();
      return { kind: "compare-and-set", key, expectedVersion, value: readValue(reader) };
    }
    case SET_NODE: {
      const label = reader.varint();
      return { kind: "set-node", label, address: reader.string(NODE_ADDRESS_BYTES_MAX) };
    }
    case OPEN_SESSION:
      return { kind: "open-session" };
    case SET_MEMBERSHIP_POLICY: {
      const automatic = readAutomatic(reader);
      const pause = readLabels(reader);
      return { kind: "set-membership-policy", automatic, pause, readmit: readLabels(reader) };
    }
    case REPORT_STATE_LEVEL:
      return { kind: "report-state-level", level: reader.varint(), members: readMembers(reader) };
    case RAISE_STATE_LEVEL:
      return { kind: "raise-state-level", level: reader.varint(), members: readMembers(reader) };
    default:
      return readCommandSinceLevel3(reader, number);
  }
}

function readCommandSinceLevel3(reader: ByteReader, number: number): Command {
  switch (number) {
    case COMPACT:
      return { kind: "compact", revision: reader.varint() };
    case SWEEP_HISTORY:
      return { kind: "sweep-history" };
    case SET_RETENTION:
      return {
        kind: "set-retention",
        revisionsMax: readOptional(reader),
        ageMaxMs: readOptional(reader),
        bytesMax: readOptional(reader),
      };
    case TRANSACT:
      return readTransact(reader);
    case CLOSE_SESSION:
      return { kind: "close-session", session: reader.varint() };
    case SET_BACKUP_STATUS:
      return { kind: "set-backup-status", status: readBackupFields(reader) };
    case FENCED: {
      const token = readToken(reader);
      const inner = reader.u8();
      if (inner === FENCED) throw new DecodeError("a fenced command can't contain another one");
      return { kind: "fenced", ...token, command: readCommand(reader, inner) };
    }
    default: {
      const command =
        readLeaseCommand(reader, number) ??
        readLockCommand(reader, number) ??
        readAuthCommand(reader, number);
      if (command !== undefined) return command;
      throw new DecodeError(`command kind ${number} is unknown`);
    }
  }
}

/** Stands for an undefined `automatic`, in a byte that is otherwise a boolean. */
const UNCHANGED = 2;

function readAutomatic(reader: ByteReader): boolean | undefined {
  const number = reader.u8();
  if (number > UNCHANGED) throw new DecodeError(`automatic must be 0 to 2, not ${number}`);
  return number === UNCHANGED ? undefined : number === 1;
}

function writeLabels(writer: ByteWriter, labels: readonly number[]): void {
  writer.varint(labels.length);
  for (const label of labels) writer.varint(label);
}

function readLabels(reader: ByteReader): readonly number[] {
  const count = reader.count(1);
  return Array.from({ length: count }, () => reader.varint());
}

function readMembers(reader: ByteReader): readonly string[] {
  const count = reader.count(1);
  return Array.from({ length: count }, () => reader.string(MEMBER_KEY_BYTES_MAX));
}

function readKey(reader: ByteReader): Uint8Array {
  return reader.bytes(OLD_KEY_BYTES_MAX);
}

function readValue(reader: ByteReader): Uint8Array {
  return reader.bytes(VALUE_BYTES_MAX);
}

/**
 * Estimates the size of an encoded command, so that its buffer need not grow if it has one key and
 * one value.
 */
export function estimateBytes(command: Command): number {
  return (
    32 + ("value" in command && "key" in command ? command.key.length + command.value.length : 224)
  );
}
