import { ByteReader, ByteWriter } from "@caucus/base";
import { type BackupStatus, NO_BACKUPS } from "../model/backup-record.ts";
import { readFormatVersion } from "./format-version.ts";

const FORMAT = 1;

/** In their order on the wire. */
const NUMBERS = [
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
  for (const field of NUMBERS) writer.varint(status[field]);
  writer.string(status.file);
  writer.string(status.error);
}

export function readBackupFields(reader: ByteReader): BackupStatus {
  const status = { ...NO_BACKUPS };
  for (const field of NUMBERS) status[field] = reader.varint();
  return { ...status, file: reader.string(), error: reader.string() };
}

export function encodeBackupStatus(status: BackupStatus): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(FORMAT);
  writeBackupFields(writer, status);
  return writer.finish();
}

export function decodeBackupStatus(bytes: Uint8Array): BackupStatus {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "backups"', FORMAT);
  const status = readBackupFields(reader);
  reader.end();
  return status;
}

export function encodeOrigins(clusters: readonly string[]): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(FORMAT);
  writer.varint(clusters.length);
  for (const cluster of clusters) writer.string(cluster);
  return writer.finish();
}

export function decodeOrigins(bytes: Uint8Array): readonly string[] {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, 'state record "origins"', FORMAT);
  const clusters = Array.from({ length: reader.count(1) }, () => reader.string());
  reader.end();
  return clusters;
}
