/**
 * Codecs for all state records other than the users' keys, such as
 * counters, positions and sessions.
 */

import { ByteReader, ByteWriter } from "@caucus/base";
import {
  MEMBER_KEY_BYTES_MAX,
  NODE_ADDRESS_BYTES_MAX,
  type RetentionPolicy,
} from "../model/command.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";
import {
  type AppliedPosition,
  type AuthCounters,
  type BackupStatus,
  type HistoryCounters,
  type LevelReports,
  type MembershipPolicy,
  NO_AUTH,
  NO_COUNTERS,
  NO_HISTORY,
  NO_LEASES,
  type StateCounters,
  type StoredConfiguration,
} from "../model/state-records.ts";
import { OPEN_DELETION } from "./deletion-codec.ts";
import {
  BOOLEAN,
  type Field,
  listOf,
  mapOf,
  type RecordCodec,
  readFormatVersion,
  recordCodec,
  struct,
  textField,
  VARINT,
} from "./field-codec.ts";

/**
 * The version byte of the counters is always the state level, so any build can
 * read the level of any state. The counters are coded by hand: every read of a key decodes them,
 * and `struct` would be too slow for that.
 */
export function encodeCounters(counters: StateCounters): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(counters.level);
  writer.varint(counters.revision);
  writer.varint(counters.elapsedMs);
  writer.varint(counters.sessions);
  writer.varint(counters.sweepAtMs);
  writer.varint(counters.nodes);
  if (counters.level >= STATE_LEVEL.replicatedTime) writer.varint(counters.dateMs);
  if (counters.level >= STATE_LEVEL.history) {
    writer.varint(counters.lastSession);
    writeHistory(writer, counters.history);
    writer.varint(counters.leases.count);
    writer.varint(counters.leases.lastGrant);
  }
  if (counters.level >= STATE_LEVEL.rights) writeAuth(writer, counters.auth);
  if (counters.level >= STATE_LEVEL.slicedDeletions) OPEN_DELETION.write(writer, counters.deletion);
  return writer.finish();
}

function writeHistory(writer: ByteWriter, history: HistoryCounters): void {
  writer.varint(history.compactedRevision);
  writer.varint(history.sweptRevision);
  writer.varint(history.sweptPart);
  writer.varint(history.revisions);
  writer.varint(history.bytes);
}

function readHistory(reader: ByteReader): HistoryCounters {
  return {
    compactedRevision: reader.varint(),
    sweptRevision: reader.varint(),
    sweptPart: reader.varint(),
    revisions: reader.varint(),
    bytes: reader.varint(),
  };
}

function writeAuth(writer: ByteWriter, auth: AuthCounters): void {
  writer.varint(auth.version);
  writer.varint(auth.records);
  writer.boolean(auth.isRequired);
  writer.boolean(auth.hasQuotas);
}

function readAuth(reader: ByteReader): AuthCounters {
  return {
    version: reader.varint(),
    records: reader.varint(),
    isRequired: reader.boolean(),
    hasQuotas: reader.boolean(),
  };
}

export function decodeCounters(bytes: Uint8Array): StateCounters {
  const reader = new ByteReader(bytes);
  const level = readFormatVersion(reader, 'state record "counters"', KNOWN_STATE_LEVEL);
  const counters: StateCounters = {
    level,
    revision: reader.varint(),
    elapsedMs: reader.varint(),
    sessions: reader.varint(),
    sweepAtMs: reader.varint(),
    nodes: reader.varint(),
    dateMs: level >= STATE_LEVEL.replicatedTime ? reader.varint() : 0,
    lastSession: level >= STATE_LEVEL.history ? reader.varint() : 0,
    history: level >= STATE_LEVEL.history ? readHistory(reader) : NO_HISTORY,
    leases:
      level >= STATE_LEVEL.history
        ? { count: reader.varint(), lastGrant: reader.varint() }
        : NO_LEASES,
    auth: level >= STATE_LEVEL.rights ? readAuth(reader) : NO_AUTH,
  };
  const deletion = level >= STATE_LEVEL.slicedDeletions ? OPEN_DELETION.read(reader) : undefined;
  reader.end();
  return deletion === undefined ? counters : { ...counters, deletion };
}

/**
 * Every request needs the counters, most of them several times. A store returns the same array until
 * the record is replaced, and never changes it. So the latest record is remembered with its meaning.
 */
let latest: { readonly bytes: Uint8Array; readonly counters: StateCounters } | undefined;

/** @throws DecodeError if the record is damaged or has a newer format */
export function countersIn(bytes: Uint8Array | undefined): StateCounters {
  if (bytes === undefined) return NO_COUNTERS;
  if (latest?.bytes !== bytes) latest = { bytes, counters: decodeCounters(bytes) };
  return latest.counters;
}

export function countersRecord(counters: StateCounters): Uint8Array {
  const bytes = encodeCounters(counters);
  // The record of a lower level leaves some out, and that of a higher one must be refused.
  const isWhole = counters.level >= STATE_LEVEL.rights && counters.level <= KNOWN_STATE_LEVEL;
  if (isWhole) latest = { bytes, counters };
  return bytes;
}

export const CONFIGURATION_RECORD: RecordCodec<StoredConfiguration> = recordCodec(
  'state record "configuration"',
  struct<StoredConfiguration>({
    index: VARINT,
    data: {
      write: (writer, data) => writer.raw(data),
      read: (reader) => reader.raw(reader.remaining),
    },
  }),
);
export const LEVELS_RECORD: RecordCodec<LevelReports> = recordCodec(
  'state record "levels"',
  mapOf(textField(MEMBER_KEY_BYTES_MAX), VARINT),
);
export const POSITION_RECORD: RecordCodec<AppliedPosition> = recordCodec(
  'state record "applied position"',
  struct<AppliedPosition>({ index: VARINT, term: VARINT }),
);
export const NODE_RECORD: RecordCodec<string> = recordCodec(
  'state record "node"',
  textField(NODE_ADDRESS_BYTES_MAX),
);
export const MEMBERSHIP_RECORD: RecordCodec<MembershipPolicy> = recordCodec(
  'state record "membership"',
  struct<MembershipPolicy>({ automatic: BOOLEAN, paused: listOf(VARINT) }),
);
export const RETENTION_RECORD: RecordCodec<RetentionPolicy> = recordCodec(
  'state record "retention"',
  struct<RetentionPolicy>({ revisionsMax: VARINT, ageMaxMs: VARINT, bytesMax: VARINT }),
);
export const ORIGINS_RECORD: RecordCodec<readonly string[]> = recordCodec(
  'state record "origins"',
  listOf(textField()),
);

export const BACKUP_STATUS: Field<BackupStatus> = struct<BackupStatus>({
  version: VARINT,
  everyMs: VARINT,
  attemptedAtMs: VARINT,
  attemptedBy: VARINT,
  succeededAtMs: VARINT,
  label: VARINT,
  revision: VARINT,
  bytes: VARINT,
  verifiedAtMs: VARINT,
  downloadedAtMs: VARINT,
  failedAtMs: VARINT,
  failures: VARINT,
  file: textField(),
  error: textField(),
});
export const BACKUPS_RECORD: RecordCodec<BackupStatus> = recordCodec(
  'state record "backups"',
  BACKUP_STATUS,
);
