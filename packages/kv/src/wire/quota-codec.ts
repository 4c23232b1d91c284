/** Encodes and decodes what prefixes and users have taken (see docs/wire/kv.md). */
import { ByteReader, ByteWriter } from "@caucus/base";
import type { Holdings, Quota } from "../model/auth-command.ts";
import { readFormatVersion } from "./format-version.ts";
import { readList } from "./transact-codec.ts";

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
