/** Encodes and decodes tokens, roles and users, quotas and holdings (see docs/wire/kv.md). */
import { assertNever, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { AUTH_TABLES, type AuthRecord, type Holdings, type Quota } from "../model/auth-command.ts";
import { type KeyGrant, LIMITS, limitsBy, NAME_BYTES_MAX, RIGHTS, VERBS } from "../model/rights.ts";
import { readFormatVersion, readList, readName } from "./field-codec.ts";
import { readRoleNames, writeRoleNames } from "./principal-codec.ts";

const AUTH_FORMAT = 1;

export function encodeAuthRecord(record: AuthRecord): Uint8Array {
  const writer = new ByteWriter(160);
  writer.u8(AUTH_FORMAT);
  writeAuthFields(writer, record);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeAuthRecord(bytes: Uint8Array): AuthRecord {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "auth"', AUTH_FORMAT);
  const record = readAuthFields(reader);
  reader.end();
  return record;
}

export function writeAuthFields(writer: ByteWriter, record: AuthRecord): void {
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

export function readAuthFields(reader: ByteReader): AuthRecord {
  const kind = readName(reader, "table", AUTH_TABLES);
  const name = readAuthName(reader);
  switch (kind) {
    case "token":
      return {
        kind,
        name,
        label: readAuthName(reader),
        hash: readAuthName(reader),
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
        hash: readAuthName(reader),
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

export function readAuthName(reader: ByteReader): string {
  return reader.string(NAME_BYTES_MAX);
}

const QUOTA_FORMAT = 1;

export function encodeQuotas(quotas: readonly Quota[]): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(QUOTA_FORMAT);
  writer.varint(quotas.length);
  for (const { bytes, bytesMax, keys, keysMax, prefix, uncountedFrom } of quotas) {
    writer.bytes(prefix);
    for (const number of [bytesMax, keysMax, bytes, keys]) writer.varint(number);
    writer.boolean(uncountedFrom !== undefined);
    if (uncountedFrom !== undefined) writer.bytes(uncountedFrom);
  }
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeQuotas(bytes: Uint8Array): readonly Quota[] {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "quotas"', QUOTA_FORMAT);
  const quotas = readList(reader, () => ({
    prefix: reader.bytes(),
    bytesMax: reader.varint(),
    keysMax: reader.varint(),
    bytes: reader.varint(),
    keys: reader.varint(),
    uncountedFrom: reader.boolean() ? reader.bytes() : undefined,
  }));
  reader.end();
  return quotas;
}

export function encodeHoldings({ leases, sessions }: Holdings): Uint8Array {
  const writer = new ByteWriter(16);
  writer.u8(QUOTA_FORMAT);
  writer.varint(leases);
  writer.varint(sessions);
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeHoldings(bytes: Uint8Array): Holdings {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "holdings"', QUOTA_FORMAT);
  const holdings = { leases: reader.varint(), sessions: reader.varint() };
  reader.end();
  return holdings;
}
