/** Encodes and decodes tokens, roles and users, and the commands on them (see docs/wire/kv.md). */
import { assertNever, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { AUTH_TABLES, type AuthCommand, type AuthRecord } from "../model/auth-command.ts";
import { NAME_BYTES_MAX } from "../model/principal.ts";
import { type KeyGrant, LIMITS, limitsBy, RIGHTS, VERBS } from "../model/role.ts";
import { readFormatVersion } from "./format-version.ts";
import { readRoleNames, writeRoleNames } from "./principal-codec.ts";
import { readList, readName } from "./transact-codec.ts";

const AUTH_FORMAT = 1;

/** The commands' numbers on the wire, since command format 6. Never reuse one. */
const PUT_AUTH_RECORD = 29;
const DELETE_AUTH_RECORD = 30;
const TOUCH_TOKEN = 31;
const REQUIRE_AUTH = 32;
const SET_QUOTA = 33;

export function encodeAuthRecord(record: AuthRecord): Uint8Array {
  const writer = new ByteWriter(160);
  writer.u8(AUTH_FORMAT);
  writeRecord(writer, record);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeAuthRecord(bytes: Uint8Array): AuthRecord {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "auth"', AUTH_FORMAT);
  const record = readRecord(reader);
  reader.end();
  return record;
}

export function writeAuthCommand(writer: ByteWriter, command: AuthCommand): void {
  switch (command.kind) {
    case "put-auth-record":
      writer.u8(PUT_AUTH_RECORD);
      writeRecord(writer, command.record);
      return;
    case "delete-auth-record":
      writer.u8(DELETE_AUTH_RECORD);
      writer.u8(AUTH_TABLES.indexOf(command.table));
      writer.string(command.name);
      return;
    case "touch-token":
      writer.u8(TOUCH_TOKEN);
      writer.string(command.id);
      writer.varint(command.usedAtMs);
      return;
    case "require-auth":
      writer.u8(REQUIRE_AUTH);
      return;
    case "set-quota":
      writer.u8(SET_QUOTA);
      writer.bytes(command.prefix);
      writer.varint(command.bytesMax);
      writer.varint(command.keysMax);
      return;
    default:
      assertNever(command);
  }
}

/** Returns undefined if `number` is not that of a command on rights or quotas. */
export function readAuthCommand(reader: ByteReader, number: number): AuthCommand | undefined {
  switch (number) {
    case PUT_AUTH_RECORD:
      return { kind: "put-auth-record", record: readRecord(reader) };
    case DELETE_AUTH_RECORD: {
      const table = readName(reader, "table", AUTH_TABLES);
      return { kind: "delete-auth-record", table, name: readText(reader) };
    }
    case TOUCH_TOKEN:
      return { kind: "touch-token", id: readText(reader), usedAtMs: reader.varint() };
    case REQUIRE_AUTH:
      return { kind: "require-auth" };
    case SET_QUOTA: {
      const prefix = reader.bytes();
      return { kind: "set-quota", prefix, bytesMax: reader.varint(), keysMax: reader.varint() };
    }
    default:
      return undefined;
  }
}

function writeRecord(writer: ByteWriter, record: AuthRecord): void {
  writer.u8(AUTH_TABLES.indexOf(record.kind));
  writer.string(record.name);
  switch (record.kind) {
    case "token":
      writer.string(record.label);
      writer.string(record.hash);
      writeRoleNames(writer, record.roles);
      writer.boolean(record.isInvitation);
      writer.varint(record.createdAtMs);
      writer.varint(record.expiresAtMs);
      writer.varint(record.usedAtMs);
      return;
    case "role":
      writer.varint(record.grants.length);
      for (const grant of record.grants) writeGrant(writer, grant);
      writeSet(writer, RIGHTS, record.rights);
      for (const name of LIMITS) writer.varint(record.limits[name]);
      return;
    case "user":
      writeRoleNames(writer, record.roles);
      writer.boolean(record.isDisabled);
      return;
    case "audit-head":
      writer.varint(record.prunedThrough);
      writer.varint(record.sequence);
      writer.string(record.hash);
      return;
    default:
      assertNever(record);
  }
}

function readRecord(reader: ByteReader): AuthRecord {
  const kind = readName(reader, "table", AUTH_TABLES);
  const name = readText(reader);
  switch (kind) {
    case "token":
      return {
        kind,
        name,
        label: readText(reader),
        hash: readText(reader),
        roles: readRoleNames(reader),
        isInvitation: reader.boolean(),
        createdAtMs: reader.varint(),
        expiresAtMs: reader.varint(),
        usedAtMs: reader.varint(),
      };
    case "role": {
      const grants = readList(reader, () => readGrant(reader));
      const rights = readSet(reader, RIGHTS);
      return { kind, name, grants, rights, limits: limitsBy(() => reader.varint()) };
    }
    case "user":
      return { kind, name, roles: readRoleNames(reader), isDisabled: reader.boolean() };
    case "audit-head":
      return {
        kind,
        name,
        prunedThrough: reader.varint(),
        sequence: reader.varint(),
        hash: readText(reader),
      };
    default:
      return assertNever(kind);
  }
}

function writeGrant(writer: ByteWriter, { from, to, verbs }: KeyGrant): void {
  writeSet(writer, VERBS, verbs);
  writer.bytes(from);
  writer.boolean(to !== undefined);
  if (to !== undefined) writer.bytes(to);
}

function readGrant(reader: ByteReader): KeyGrant {
  const verbs = readSet(reader, VERBS);
  return { verbs, from: reader.bytes(), to: reader.boolean() ? reader.bytes() : undefined };
}

/** One bit for each of `all`. */
function writeSet<Name>(writer: ByteWriter, all: readonly Name[], some: readonly Name[]): void {
  writer.varint(some.reduce((bits, name) => bits | (1 << all.indexOf(name)), 0));
}

function readSet<Name>(reader: ByteReader, all: readonly Name[]): readonly Name[] {
  const bits = reader.varint();
  if (bits >= 1 << all.length) throw new DecodeError(`the set ${bits} has an unknown member`);
  return all.filter((_name, place) => (bits & (1 << place)) !== 0);
}

function readText(reader: ByteReader): string {
  return reader.string(NAME_BYTES_MAX);
}
