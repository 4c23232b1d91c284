import { DecodeError } from "@caucus/base";
import {
  dependentLease,
  leaseId,
  parseExpiryKey,
  type RecordKind,
  recordKind,
} from "../../model/key-layout.ts";
import { compareBytes } from "../../model/key-range.ts";
import type { PointReader, StateRecord } from "../../model/state-store.ts";
import { AUTH_RECORD, HOLDINGS_RECORD } from "../../wire/auth-codec.ts";
import { LOCK_DELAY_RECORD } from "../../wire/consul-codec.ts";
import { decodeLease } from "../../wire/lease-codec.ts";
import { PLACE_RECORD, QUEUE_RECORD } from "../../wire/lock-codec.ts";
import { decodeEvents, decodeStoredRecord } from "../../wire/record-codec.ts";
import { decodeSession } from "../../wire/session-codec.ts";
import { NODE_RECORD } from "../../wire/state-codec.ts";
import { readQuotas } from "../auth/quota-records.ts";
import { readThrottles } from "../auth/throttles.ts";
import { readHandOver } from "../autopilot-commands.ts";
import { readConsulHead } from "../consul/session-records.ts";
import { readRetention } from "../history/retention.ts";
import { readLastUndated } from "../history/revision-dates.ts";
import { readMembershipPolicy } from "../membership-commands.ts";
import { checkRegistryRecord } from "../registry/registry-records.ts";
import { readSpaceUse } from "../space/space-use.ts";
import { readAppliedPosition, readCounters } from "../state-meta.ts";
import { readOrigins } from "./restored-state.ts";

const DECODERS: Readonly<Record<RecordKind, (value: Uint8Array, key: Uint8Array) => unknown>> = {
  auth: AUTH_RECORD.decode,
  largeValue: (value) => value,
  data: decodeStoredRecord,
  events: decodeEvents,
  holdings: HOLDINGS_RECORD.decode,
  attachment: (_, key) => leaseId(key),
  lease: decodeLease,
  meta: decodeMeta,
  node: NODE_RECORD.decode,
  place: PLACE_RECORD.decode,
  queue: QUEUE_RECORD.decode,
  registry: checkRegistryRecord,
  session: decodeSession,
  version: decodeStoredRecord,
  expiry: (_, key) => parseExpiryKey(key),
  dependent: (_, key) => dependentLease(key),
  lockDelay: LOCK_DELAY_RECORD.decode,
};

/**
 * Decodes any record of a state, and returns its kind.
 * @throws DecodeError
 */
export function checkRecord({ key, value }: StateRecord): RecordKind {
  const kind = recordKind(key);
  if (kind === undefined) throw new DecodeError(`a record has the unknown kind ${key[0]}`);
  DECODERS[kind](value, key);
  return kind;
}

/** Decodes those that a restore needs or keeps. */
function decodeMeta(value: Uint8Array, key: Uint8Array): unknown {
  const alone: PointReader = {
    get: (other) => (compareBytes(other, key) === 0 ? value : undefined),
  };
  const readers = [
    readAppliedPosition,
    readConsulHead,
    readCounters,
    readHandOver,
    readLastUndated,
    readMembershipPolicy,
    readOrigins,
    readQuotas,
    readRetention,
    readSpaceUse,
    readThrottles,
  ];
  return readers.map((read) => read(alone));
}
