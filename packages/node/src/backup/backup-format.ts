/** The parts of a backup, and how they are framed (docs/wire/backup.md). */
import { crc32 } from "@caucus/base";
import { STATE_LEVEL } from "@caucus/kv";
import { MEMBERS_MAX } from "@caucus/raft";
import {
  date,
  type Fields,
  flag,
  index,
  key,
  label,
  labels,
  optional,
  sha256,
  text,
} from "../admin/json-fields.ts";

/** The formats differ only in their compression. */
export const NEWEST_FORMAT = 2;

/** A backup has a format that every build which knows its state level can read. */
export function formatAt(stateLevel: number): number {
  return stateLevel < STATE_LEVEL.brotliBackups ? 1 : NEWEST_FORMAT;
}

export function magicOf(format: number): Buffer {
  return Buffer.from(`caucus-backup-${format}\n`);
}

/** The number of a kind is its position here, counted from 1. */
export const FRAME_KINDS = ["manifest", "records", "trailer", "failure"] as const;
export type FrameKind = (typeof FRAME_KINDS)[number];

/** Kind, length, and the checksum of both. */
export const FRAME_HEAD_BYTES = 9;
export const CHECKSUM_BYTES = 4;

/** What is known when a backup begins. Dates are in ms since the epoch. */
export interface BackupManifest {
  readonly cluster: string;
  /** The node that made the backup, and its version of Caucus. */
  readonly label: number;
  readonly version: string;
  readonly createdAtMs: number;
  /** Whether the node has asked no other one. */
  readonly isLocal: boolean;
  /** The backup has every write that was acknowledged before this date. 0 if that is not known. */
  readonly completeUntilMs: number;
  readonly revision: number;
  readonly index: number;
  readonly term: number;
  readonly stateLevel: number;
  /** The revision of a large deletion that was under way. `keys` counts those that it had yet to remove too. */
  readonly openDeletion?: number | undefined;
}

/** What is known at its end. */
export interface BackupTrailer {
  readonly keys: number;
  /** Of the current keys with their values and revisions. A restore does not change it. */
  readonly digest: string;
  /** The other members that have the same keys, each for at least a part of them. */
  readonly comparedWith: readonly number[];
  /** Why some keys were compared with no other member; absent if all were. */
  readonly notCompared?: string | undefined;
  /** Of all bytes before the trailer. */
  readonly sha256: string;
}

export const MANIFEST_FIELDS: Fields<BackupManifest> = {
  cluster: key,
  label,
  version: text,
  createdAtMs: date,
  isLocal: flag,
  completeUntilMs: date,
  revision: index,
  index: label,
  term: label,
  stateLevel: label,
  openDeletion: optional(index),
};

export const TRAILER_FIELDS: Fields<BackupTrailer> = {
  keys: index,
  digest: sha256,
  comparedWith: labels(MEMBERS_MAX),
  notCompared: optional(text),
  sha256,
};

export function encodeFrame(kind: FrameKind, content: Uint8Array | string): Buffer {
  const payload = typeof content === "string" ? Buffer.from(content) : content;
  const frame = Buffer.alloc(FRAME_HEAD_BYTES + payload.length + CHECKSUM_BYTES);
  frame.writeUInt8(FRAME_KINDS.indexOf(kind) + 1);
  frame.writeUInt32LE(payload.length, 1);
  frame.writeUInt32LE(crc32(frame.subarray(0, 5)), 5);
  frame.set(payload, FRAME_HEAD_BYTES);
  frame.writeUInt32LE(crc32(payload), FRAME_HEAD_BYTES + payload.length);
  return frame;
}
