/**
 * Encodes and decodes commands (see docs/wire/kv.md). A follower forwards the bytes of
 * `encodeCommand` to the leader, which makes a log entry of them (see envelope-codec.ts).
 */

import { ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import type { Command, CommandEnvelope, SessionTag } from "../model/command.ts";
import type { Slicing } from "../model/deletion.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";
import { SLICING } from "../wire/deletion-codec.ts";
import { wrapCommand } from "../wire/envelope-codec.ts";
import { readFormatVersion } from "../wire/field-codec.ts";
import { encodePrincipal } from "../wire/principal-codec.ts";
import {
  codecOf,
  mayEndLease,
  validateCommand,
  validateSessionTag,
  wireFormOf,
  writeCommand,
} from "./commands.ts";
import { sliceProblem } from "./deletions/sliced-deletion.ts";
import { describeUnknownLevel } from "./level-commands.ts";
import { newerContentOf } from "./newer-content.ts";

/**
 * A command's format is one above the state level that it needs, except that level 1 has formats 1
 * and 2. Until the state reaches that level, every member refuses the command, whatever its build.
 */
const COMMAND_FORMAT: number = KNOWN_STATE_LEVEL + 1;
/** The commands up to this number have format 1. */
const FORMAT_1_NUMBER_MAX = 9;
const SLICED_FORMAT: number = STATE_LEVEL.slicedDeletions + 1;

/** The flags that say what stands before the command. */
const HAS_SESSION = 1;
const HAS_SLICING = 2;

/** A command and, if it has one, the session tag that makes it exactly-once. */
export interface TaggedCommand {
  readonly command: Command;
  readonly session: SessionTag | undefined;
  readonly slicing?: Slicing;
}

/** Encodes a command in the form that is sent to the leader. Call `validateCommand` first. */
export function encodeCommand(command: Command, session?: SessionTag): Uint8Array {
  return encodeSliced(command, session, undefined);
}

/** Like {@link encodeCommand}. With `slicing`, the command needs state level 14. */
export function encodeSliced(
  command: Command,
  session: SessionTag | undefined,
  slicing: Slicing | undefined,
): Uint8Array {
  const writer = ByteWriter.pooled(32 + likelyBytes(command));
  writer.u8(Math.max(formatOf(command), slicing ? SLICED_FORMAT : 0));
  writer.u8((session ? HAS_SESSION : 0) | (slicing ? HAS_SLICING : 0));
  if (session !== undefined) {
    writer.varint(session.session);
    writer.varint(session.sequence);
    writer.varint(session.lowestUnanswered);
  }
  if (slicing !== undefined) SLICING.write(writer, slicing);
  writeCommand(writer, command);
  return writer.finish();
}

/** Enough for the keys and values that are put, so that the buffer rarely has to grow. */
function likelyBytes(command: Command): number {
  if ("value" in command && "key" in command) return command.key.length + command.value.length;
  let bytes = 0;
  for (const each of command.kind === "transact" ? command.success : []) {
    if (each.kind === "put") bytes += 24 + each.key.length + (each.value?.length ?? 0);
  }
  return 192 + bytes;
}

/** Makes the log entry for a command. */
export function encodeEnvelope(envelope: CommandEnvelope): Uint8Array {
  const { command, principal, session } = envelope;
  return wrapCommand(
    encodeCommand(command, session),
    envelope,
    principal && encodePrincipal(principal),
  );
}

/**
 * Decodes a command. Its keys and values are views into `bytes`.
 * @throws DecodeError, or its subclass NewerFormatError
 */
export function decodeCommand(bytes: Uint8Array): TaggedCommand {
  const reader = new ByteReader(bytes);
  const { session, slicing } = readHead(reader);
  const command = codecOf(reader.u8()).read(reader);
  reader.end();
  // Otherwise this build would execute what an older member can't read.
  if (formatOf(command) - 1 > levelOfCommand(bytes)) {
    throw new DecodeError(`${command.kind} must have format ${formatOf(command)}, not ${bytes[0]}`);
  }
  return slicing === undefined ? { command, session } : { command, session, slicing };
}

/**
 * K36: checks a received command before it is proposed, because no replica can skip a committed
 * command. Returns the reason not to propose it, or undefined if there is none. `knownLevel` is the
 * newest state level that this build knows.
 */
export function encodedCommandProblem(bytes: Uint8Array, knownLevel: number): string | undefined {
  try {
    const { command, session } = decodeCommand(bytes);
    if (command.kind === "raise-state-level" && command.level > knownLevel) {
      return describeUnknownLevel(command.level, knownLevel);
    }
    const problem = validateCommand(command);
    if (problem !== undefined || session === undefined) return problem;
    return validateSessionTag(session, command);
  } catch (error) {
    if (error instanceof DecodeError) return error.message;
    throw error;
  }
}

/** Returns the encoded command without its session tag and its slicing, as a view. */
export function commandBody(command: Uint8Array): Uint8Array {
  const reader = new ByteReader(command);
  readHead(reader);
  return reader.raw(reader.remaining);
}

/** Returns the lease that an encoded command revokes, if any. The command must be valid. */
export function leaseEndedBy(bytes: Uint8Array): bigint | undefined {
  const reader = new ByteReader(bytes);
  readHead(reader);
  if (!mayEndLease(reader.u8())) return undefined;
  const { command } = decodeCommand(bytes);
  const inner = command.kind === "fenced" ? command.command : command;
  return inner.kind === "end-lease" ? inner.lease : undefined;
}

/** Returns the state level that an encoded command needs. */
export function levelOfCommand(command: Uint8Array): number {
  return Math.max(1, (command[0] ?? 0) - 1);
}

function formatOf(command: Command): number {
  const { level, number } = wireFormOf(command);
  const format = number <= FORMAT_1_NUMBER_MAX ? 1 : level + 1;
  if (command.kind === "fenced") return Math.max(format, formatOf(command.command));
  const newer = newerContentOf(command);
  return newer === undefined ? format : newer.level + 1;
}

function readHead(reader: ByteReader): {
  readonly session: SessionTag | undefined;
  readonly slicing: Slicing | undefined;
} {
  const format = readFormatVersion(reader, "command", COMMAND_FORMAT);
  const flags = format < SLICED_FORMAT ? Number(reader.boolean()) : reader.u8();
  if (flags > HAS_SESSION + HAS_SLICING) throw new DecodeError(`a command has the flags ${flags}`);
  const session =
    (flags & HAS_SESSION) === 0
      ? undefined
      : { session: reader.varint(), sequence: reader.varint(), lowestUnanswered: reader.varint() };
  const slicing = (flags & HAS_SLICING) === 0 ? undefined : SLICING.read(reader);
  const problem = slicing && sliceProblem(slicing.keysMax);
  if (problem !== undefined) throw new DecodeError(problem);
  return { session, slicing };
}
