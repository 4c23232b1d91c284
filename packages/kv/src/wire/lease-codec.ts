/** Encodes and decodes leases (see docs/wire/kv.md). */
import { ONLY_KEY_BYTES_MAX } from "../model/lease-command.ts";
import type { LeaseRecord } from "../model/state-records.ts";
import { CONSUL_SESSION } from "./consul-codec.ts";
import {
  bytesField,
  type Fields,
  implied,
  optional,
  struct,
  VARINT,
  versionedCodec,
} from "./field-codec.ts";
import { NAME, ROLE_NAMES } from "./principal-codec.ts";

/**
 * Format 2 exists since state level 5, and adds roles and `onlyKey`. Format 3, since level 7, adds
 * `keyBytes`. Format 4, since level 9, is format 3 for a disposable lease. Format 5, since level 10,
 * is format 3 with a session of Consul. A lease has the lowest format that holds it.
 */
const LEASE = versionedCodec<LeaseRecord>("lease", 5, (format) => {
  const fields: Fields<Omit<LeaseRecord, "isDisposable" | "consulSession">> = {
    ttlMs: VARINT,
    remainingMs: VARINT,
    grant: VARINT,
    keys: VARINT,
    owner: NAME,
    jwtRoles: format >= 2 ? ROLE_NAMES : implied([]),
    onlyKey: format >= 2 ? optional(bytesField(ONLY_KEY_BYTES_MAX)) : implied(undefined),
    keyBytes: format >= 3 ? VARINT : implied(0),
  };
  if (format < 4) return struct(fields);
  if (format === 4)
    return struct<Omit<LeaseRecord, "consulSession">>({ ...fields, isDisposable: implied(true) });
  return struct<Omit<LeaseRecord, "isDisposable">>({ ...fields, consulSession: CONSUL_SESSION });
});

export function encodeLease(record: LeaseRecord): Uint8Array {
  return LEASE.encode(record, formatOf(record));
}

function formatOf(record: LeaseRecord): number {
  const { consulSession, isDisposable, jwtRoles, keyBytes, onlyKey } = record;
  if (consulSession !== undefined) return 5;
  if (isDisposable === true) return 4;
  if (keyBytes > 0) return 3;
  return jwtRoles.length > 0 || onlyKey !== undefined ? 2 : 1;
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeLease(bytes: Uint8Array): LeaseRecord {
  return LEASE.decode(bytes);
}
