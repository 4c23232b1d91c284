/** What a watch asks for, where it stands, and what it is told. */
import { CaucusError } from "@caucus/base";
import {
  compareBytes,
  type EventPlace,
  isInside,
  type KeyEvent,
  type KeyRange,
  type KeyRecord,
} from "@caucus/kv";
import type { RevisionMessage, WatchEvent, WatchRequest } from "../api/key-watch.ts";
import { checkRange } from "../replica/state-reads.ts";

/** What a watch asks for, apart from where it starts. */
export interface WatchQuery {
  readonly range: KeyRange;
  readonly puts: boolean;
  readonly deletes: boolean;
  readonly records: boolean;
  readonly previous: boolean;
}

/** Counted for each event, in addition to its key and values. */
const EVENT_BYTES = 100;

/** @throws CaucusError `invalid_argument` */
export function checkWatch({ range, revision }: WatchRequest): void {
  checkRange(range);
  if (range.to !== undefined && compareBytes(range.from, range.to) >= 0) {
    throw new CaucusError("invalid_argument", "from must be below to");
  }
  if (revision === undefined || (Number.isSafeInteger(revision) && revision >= 1)) return;
  const message = `revision must be an integer from 1 to 2^53 - 1, not ${revision}`;
  throw new CaucusError("invalid_argument", message);
}

export function isWanted({ deletes, puts, range }: WatchQuery, event: KeyEvent): boolean {
  return (event.kind === "put" ? puts : deletes) && isInside(range, event.key);
}

export function eventBytes({ key, previous, record }: WatchEvent): number {
  return EVENT_BYTES + key.length + valueBytes(record) + valueBytes(previous);
}

function valueBytes(record: KeyRecord | undefined): number {
  return record === undefined ? 0 : record.value.length;
}

/** An event of the history: its revision, the part of the revision, and its place in the part. */
export interface EventPosition extends EventPlace {
  readonly place: number;
}

export function beginOf(revision: number): EventPosition {
  return { revision, part: 0, place: 0 };
}

/** What a watch is told in one go. A message that does not hold a whole revision is alone in it. */
export interface Batch {
  readonly messages: readonly RevisionMessage[];
  /** Of their events. */
  readonly bytes: number;
  readonly next: EventPosition;
  /** Whether it has ended at a limit, so that reading it again would find no more. */
  readonly isCut: boolean;
  /** See `OpenWatch.stride`. */
  readonly stride: number;
}
