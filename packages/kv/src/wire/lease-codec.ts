/** Encodes and decodes leases (see docs/wire/kv.md). */
import { ByteReader, ByteWriter } from "@caucus/base";
import { ONLY_KEY_BYTES_MAX } from "../model/lease-command.ts";
import { NAME_BYTES_MAX } from "../model/rights.ts";
import type { LeaseRecord } from "../model/state-records.ts";
import { readFormatVersion } from "./field-codec.ts";
import { ROLE_NAMES } from "./principal-codec.ts";

/**
 * Format 2 exists since state level 5, and adds roles and `onlyKey`. Format 3, since level 7, adds
 * `keyBytes`. Format 4, since level 9, is format 3 for a disposable lease. A lease has the lowest
 * format that holds it.
 */
const LEASE_FORMAT = 4;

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
  ROLE_NAMES.write(writer, jwtRoles);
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
    jwtRoles: format === 1 ? [] : ROLE_NAMES.read(reader),
    onlyKey: format > 1 && reader.boolean() ? reader.bytes(ONLY_KEY_BYTES_MAX) : undefined,
    keyBytes: format > 2 ? reader.varint() : 0,
  };
  reader.end();
  return format === 4 ? Object.assign(record, { isDisposable: true }) : record;
}
