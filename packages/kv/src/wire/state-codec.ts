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
  NO_BACKUPS,
  NO_HISTORY,
  NO_LEASES,
  type StateCounters,
  type StoredConfiguration,
} from "../model/state-records.ts";
import { readFormatVersion } from "./field-codec.ts";

export const STATE_FORMAT = 1;

/**
 * The version byte of the counters is always the state level, so any build can
 * read the level of any state.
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
  reader.end();
  return counters;
}

export function encodePosition(position: AppliedPosition): Uint8Array {
  const writer = new ByteWriter(24);
  writer.u8(STATE_FORMAT);
  writer.varint(position.index);
  writer.varint(position.term);
  return writer.finish();
}

export function decodePosition(bytes: Uint8Array): AppliedPosition {
  const reader = open(bytes, "applied position");
  const position: AppliedPosition = { index: reader.varint(), term: reader.varint() };
  reader.end();
  return position;
}

export function encodeStoredConfiguration(configuration: StoredConfiguration): Uint8Array {
  const writer = new ByteWriter(16 + configuration.data.length);
  writer.u8(STATE_FORMAT);
  writer.varint(configuration.index);
  writer.raw(configuration.data);
  return writer.finish();
}

export function decodeStoredConfiguration(bytes: Uint8Array): StoredConfiguration {
  const reader = open(bytes, "configuration");
  return { index: reader.varint(), data: reader.raw(reader.remaining) };
}

export function encodeNodeAddress(address: string): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(STATE_FORMAT);
  writer.string(address);
  return writer.finish();
}

export function decodeNodeAddress(bytes: Uint8Array): string {
  const reader = open(bytes, "node");
  const address = reader.string(NODE_ADDRESS_BYTES_MAX);
  reader.end();
  return address;
}

export function encodeMembershipPolicy(policy: MembershipPolicy): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(STATE_FORMAT);
  writer.boolean(policy.automatic);
  writer.varint(policy.paused.length);
  for (const label of policy.paused) writer.varint(label);
  return writer.finish();
}

export function decodeMembershipPolicy(bytes: Uint8Array): MembershipPolicy {
  const reader = open(bytes, "membership");
  const automatic = reader.boolean();
  const count = reader.count(1);
  const paused = Array.from({ length: count }, () => reader.varint());
  reader.end();
  return { automatic, paused };
}

export function encodeRetention(policy: RetentionPolicy): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u8(STATE_FORMAT);
  writer.varint(policy.revisionsMax);
  writer.varint(policy.ageMaxMs);
  writer.varint(policy.bytesMax);
  return writer.finish();
}

export function decodeRetention(bytes: Uint8Array): RetentionPolicy {
  const reader = open(bytes, "retention");
  const policy: RetentionPolicy = {
    revisionsMax: reader.varint(),
    ageMaxMs: reader.varint(),
    bytesMax: reader.varint(),
  };
  reader.end();
  return policy;
}

export function encodeLevelReports(reports: LevelReports): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(STATE_FORMAT);
  writer.varint(reports.size);
  for (const [member, level] of reports) {
    writer.string(member);
    writer.varint(level);
  }
  return writer.finish();
}

export function decodeLevelReports(bytes: Uint8Array): LevelReports {
  const reader = open(bytes, "levels");
  const reports = new Map<string, number>();
  const count = reader.count(2);
  for (let i = 0; i < count; i++) {
    reports.set(reader.string(MEMBER_KEY_BYTES_MAX), reader.varint());
  }
  reader.end();
  return reports;
}

function open(bytes: Uint8Array, name: string): ByteReader {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, `state record "${name}"`, STATE_FORMAT);
  return reader;
}

const BACKUP_FORMAT = 1;

/** In their order on the wire. */
const BACKUP_NUMBERS = [
  "version",
  "everyMs",
  "attemptedAtMs",
  "attemptedBy",
  "succeededAtMs",
  "label",
  "revision",
  "bytes",
  "verifiedAtMs",
  "downloadedAtMs",
  "failedAtMs",
  "failures",
] as const;

export function writeBackupFields(writer: ByteWriter, status: BackupStatus): void {
  for (const field of BACKUP_NUMBERS) writer.varint(status[field]);
  writer.string(status.file);
  writer.string(status.error);
}

export function readBackupFields(reader: ByteReader): BackupStatus {
  const status = { ...NO_BACKUPS };
  for (const field of BACKUP_NUMBERS) status[field] = reader.varint();
  return { ...status, file: reader.string(), error: reader.string() };
}

export function encodeBackupStatus(status: BackupStatus): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(BACKUP_FORMAT);
  writeBackupFields(writer, status);
  return writer.finish();
}

export function decodeBackupStatus(bytes: Uint8Array): BackupStatus {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "backups"', BACKUP_FORMAT);
  const status = readBackupFields(reader);
  reader.end();
  return status;
}

export function encodeOrigins(clusters: readonly string[]): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(BACKUP_FORMAT);
  writer.varint(clusters.length);
  for (const cluster of clusters) writer.string(cluster);
  return writer.finish();
}

export function decodeOrigins(bytes: Uint8Array): readonly string[] {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "origins"', BACKUP_FORMAT);
  const clusters = Array.from({ length: reader.count(1) }, () => reader.string());
  reader.end();
  return clusters;
}
