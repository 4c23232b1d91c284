/** Encodes and decodes leases, and the commands on them (see docs/wire/kv.md). */
import { assertNever, ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { OLD_KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import {
  CHECKPOINT_LEASES_MAX,
  EXPIRED_LEASES_MAX,
  type GrantedLease,
  type LeaseCheckpoint,
  type LeaseCommand,
  type LeasedPut,
  ONLY_KEY_BYTES_MAX,
} from "../model/lease-command.ts";
import { NAME_BYTES_MAX } from "../model/principal.ts";
import type { LeaseRecord } from "../model/state-records.ts";
import { readFormatVersion } from "./format-version.ts";
import { readOptional, writeOptional } from "./optional-number.ts";
import { readRoleNames, writeRoleNames } from "./principal-codec.ts";
import { readKeyConditions, writeKeyConditions } from "./transact-codec.ts";

/**
 * Format 2 exists since state level 5, and adds roles and `onlyKey`. Format 3, since level 7, adds
 * `keyBytes`. Format 4, since level 9, is format 3 for a disposable lease. A lease has the lowest
 * format that holds it.
 */
const LEASE_FORMAT = 4;

/** The commands' numbers on the wire, since command format 4. Never reuse one. */
const GRANT_LEASE = 16;
const END_LEASE = 17;
const CHECKPOINT_LEASES = 18;
const LEASED_PUT = 19;
/** Since command format 5. */
const LEASED_PUT_IF = 28;
/** Since command format 9. */
const EXPIRE_LEASES = 35;

export function encodeLease(record: LeaseRecord): Uint8Array {
  const writer = new ByteWriter();
  const { jwtRoles, keyBytes, onlyKey } = record;
  const format = formatOf(record);
  writer.u8(format);
  writer.varint(record.ttlMs);
  writer.varint(record.remainingMs);
  writer.varint(record.grant);
  writer.varint(record.keys);
  writer.string(record.owner);
  if (format === 1) return writer.finish();
  writeRoleNames(writer, jwtRoles);
  writer.boolean(onlyKey !== undefined);
  if (onlyKey !== undefined) writer.bytes(onlyKey);
  if (format > 2) writer.varint(keyBytes);
  return writer.finish();
}

function formatOf({ isDisposable, jwtRoles, keyBytes, onlyKey }: LeaseRecord): number {
  if (isDisposable === true) return 4;
  if (keyBytes > 0) return 3;
  return jwtRoles.length > 0 || onlyKey !== undefined ? 2 : 1;
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeLease(bytes: Uint8Array): LeaseRecord {
  const reader = new ByteReader(bytes);
  const format = readFormatVersion(reader, "lease", LEASE_FORMAT);
  const record: LeaseRecord = {
    ttlMs: reader.varint(),
    remainingMs: reader.varint(),
    grant: reader.varint(),
    keys: reader.varint(),
    owner: reader.string(NAME_BYTES_MAX),
    jwtRoles: format === 1 ? [] : readRoleNames(reader),
    onlyKey: format > 1 && reader.boolean() ? reader.bytes(ONLY_KEY_BYTES_MAX) : undefined,
    keyBytes: format > 2 ? reader.varint() : 0,
  };
  reader.end();
  return format === 4 ? Object.assign(record, { isDisposable: true }) : record;
}

export function writeLeaseCommand(writer: ByteWriter, command: LeaseCommand): void {
  switch (command.kind) {
    case "grant-lease":
      writer.u8(GRANT_LEASE);
      writer.u64BigInt(command.lease);
      writer.varint(command.ttlMs);
      return;
    case "end-lease":
      writer.u8(END_LEASE);
      writer.u64BigInt(command.lease);
      writeOptional(writer, command.expiredGrant);
      return;
    case "expire-leases":
      writer.u8(EXPIRE_LEASES);
      writer.varint(command.leases.length);
      for (const { grant, lease } of command.leases) {
        writer.u64BigInt(lease);
        writer.varint(grant);
      }
      return;
    case "checkpoint-leases":
      writer.u8(CHECKPOINT_LEASES);
      writer.varint(command.leases.length);
      for (const { grant, lease, remainingMs } of command.leases) {
        writer.u64BigInt(lease);
        writer.varint(grant);
        writer.varint(remainingMs);
      }
      return;
    case "leased-put":
      writer.u8(command.conditions.length > 0 ? LEASED_PUT_IF : LEASED_PUT);
      writer.bytes(command.key);
      writer.bytes(command.value);
      writer.u64BigInt(command.lease);
      writeOptional(writer, command.ttlMs);
      if (command.conditions.length > 0) writeKeyConditions(writer, command.conditions);
      return;
    default:
      assertNever(command);
  }
}

/** Returns undefined if `number` is not that of a command on leases. */
export function readLeaseCommand(reader: ByteReader, number: number): LeaseCommand | undefined {
  switch (number) {
    case GRANT_LEASE:
      return { kind: "grant-lease", lease: reader.u64BigInt(), ttlMs: reader.varint() };
    case END_LEASE:
      return { kind: "end-lease", lease: reader.u64BigInt(), expiredGrant: readOptional(reader) };
    case EXPIRE_LEASES:
      return { kind: "expire-leases", leases: readExpired(reader) };
    case CHECKPOINT_LEASES:
      return { kind: "checkpoint-leases", leases: readCheckpoints(reader) };
    case LEASED_PUT:
    case LEASED_PUT_IF:
      return {
        kind: "leased-put",
        key: reader.bytes(OLD_KEY_BYTES_MAX),
        value: reader.bytes(VALUE_BYTES_MAX),
        lease: reader.u64BigInt(),
        ttlMs: readOptional(reader),
        conditions: number === LEASED_PUT ? [] : readSomeConditions(reader),
      };
    default:
      return undefined;
  }
}

/** Without any, the command would pass for one of format 4, which older builds can't read. */
function readSomeConditions(reader: ByteReader): LeasedPut["conditions"] {
  const conditions = readKeyConditions(reader);
  if (conditions.length === 0) throw new DecodeError("there must be at least 1 condition, not 0");
  return conditions;
}

function readExpired(reader: ByteReader): readonly GrantedLease[] {
  return Array.from({ length: readCount(reader, 9, EXPIRED_LEASES_MAX) }, () => ({
    lease: reader.u64BigInt(),
    grant: reader.varint(),
  }));
}

function readCheckpoints(reader: ByteReader): readonly LeaseCheckpoint[] {
  return Array.from({ length: readCount(reader, 10, CHECKPOINT_LEASES_MAX) }, () => ({
    lease: reader.u64BigInt(),
    grant: reader.varint(),
    remainingMs: reader.varint(),
  }));
}

function readCount(reader: ByteReader, leaseBytesMin: number, max: number): number {
  const count = reader.count(leaseBytesMin);
  if (count > max) throw new DecodeError(`there must be at most ${max} leases, not ${count}`);
  return count;
}
