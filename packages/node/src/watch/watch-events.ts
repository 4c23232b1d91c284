/** Chooses the events that a watch asked for, and adds the records that they name. */
import { CaucusError } from "@caucus/base";
import {
  compareBytes,
  type EventRecords,
  isInside,
  type KeyEvent,
  type KeyRange,
  type KeyRecord,
  type RevisionEvents,
  recordBefore,
  recordOf,
  type StateReader,
} from "@caucus/kv";
import type { RevisionMessage, WatchEvent, WatchRequest } from "../api/key-watch.ts";
import { checkRange } from "../replica/state-reads.ts";

/** What a watch asks for, apart from where it starts. */
export interface WatchQuery {
  readonly range: KeyRange;
  readonly puts: boolean;
  readonly deletes: boolean;
  readonly previous: boolean;
}

/**
 * The events of one message have at most this many bytes of keys and values, unless a single event
 * has more.
 */
export const MESSAGE_BYTES_MAX: number = 1_024 * 1_024;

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

export function watchEventOf(
  { event, previous, record }: EventRecords,
  hasPrevious: boolean,
): WatchEvent {
  const { key, kind, previousRevision } = event;
  return hasPrevious && previous === undefined && previousRevision !== 0
    ? { kind, key, record, previous, isPreviousCompacted: true }
    : { kind, key, record, previous };
}

export function eventBytes({ key, previous, record }: WatchEvent): number {
  return EVENT_BYTES + key.length + valueBytes(record) + valueBytes(previous);
}

function valueBytes(record: KeyRecord | undefined): number {
  return record === undefined ? 0 : record.value.length;
}

/**
 * Makes the messages about one revision for many watches. Each event is read once, and watches that
 * get all events of the revision share one message.
 */
export class SharedMessages {
  readonly #state: StateReader;
  readonly #of: RevisionEvents;
  readonly #read = new Map<KeyEvent, WatchEvent>();
  readonly #readWithPrevious = new Map<KeyEvent, WatchEvent>();
  readonly #whole = new Map<boolean, RevisionMessage | undefined>();

  constructor(state: StateReader, of: RevisionEvents) {
    this.#state = state;
    this.#of = of;
  }

  /** Returns undefined if the events are too large for one message. */
  get(events: readonly KeyEvent[], hasPrevious: boolean): RevisionMessage | undefined {
    if (events.length < this.#of.events.length) return this.#message(events, hasPrevious);
    if (!this.#whole.has(hasPrevious)) {
      this.#whole.set(hasPrevious, this.#message(events, hasPrevious));
    }
    return this.#whole.get(hasPrevious);
  }

  #message(chosen: readonly KeyEvent[], hasPrevious: boolean): RevisionMessage | undefined {
    const events: WatchEvent[] = [];
    let bytes = 0;
    for (const event of chosen) {
      const complete = this.#complete(event, hasPrevious);
      bytes += eventBytes(complete);
      if (bytes > MESSAGE_BYTES_MAX && events.length > 0) return undefined;
      events.push(complete);
    }
    return { kind: "events", revision: this.#of.revision, events, isLast: true };
  }

  #complete(event: KeyEvent, hasPrevious: boolean): WatchEvent {
    const read = hasPrevious ? this.#readWithPrevious : this.#read;
    const known = read.get(event);
    if (known !== undefined) return known;
    const { revision } = this.#of;
    const record = recordOf(this.#state, event, revision);
    const previous = hasPrevious ? recordBefore(this.#state, event, revision) : undefined;
    const complete = watchEventOf({ event, record, previous }, hasPrevious);
    read.set(event, complete);
    return complete;
  }
}
