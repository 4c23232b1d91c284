/**
 * N370: what watches have read of the history, for others that want it too. The history never
 * changes, so nothing here gets out of date, except that a compaction removes previous records.
 */
import { allowanceOf } from "@caucus/base";
import {
  type EventPlace,
  type EventRecords,
  eventsFrom,
  type KeyEvent,
  type KeyRecord,
  type RevisionEvents,
  readCounters,
  readParts,
  recordsOf,
  type StateReader,
  THRESHOLDS,
} from "@caucus/kv";
import type { RevisionMessage, WatchEvent } from "../api/key-watch.ts";
import { type Batch, eventBytes, type WatchQuery } from "./watch-events.ts";

/** A message keeps the encodings alive that the APIs have made of it, and a batch the joined one. */
const COPIES = 4;
/** The objects of an entry or of an event, apart from keys and values. */
const OBJECT_BYTES = 300;
/** Each has up to 64 KiB. */
const PARTS_AT_ONCE = 16;

/** The events of a part with their records, by their place, and the message that has all of them. */
interface Completed {
  readonly events: (WatchEvent | undefined)[];
  whole?: RevisionMessage;
}

export interface CachedPart extends EventPlace {
  readonly events: readonly KeyEvent[];
  readonly plain: Completed;
  readonly withPrevious: Completed;
  /** The place of the part that follows, if that is known. */
  next: EventPlace | undefined;
  bytes: number;
}

export interface WantedEvent {
  readonly part: CachedPart;
  readonly place: number;
}

interface Entry {
  readonly value: CachedPart | Batch;
  readonly bytes: number;
}

export class EventCache {
  /** Counts the events whose records were read. */
  reads = 0;
  readonly #state: StateReader;
  /** Each generation has half of the budget. What is used moves to the young one. */
  #young = new Map<string | number, Entry>();
  #old = new Map<string | number, Entry>();
  #youngBytes = 0;

  constructor(state: StateReader) {
    this.#state = state;
  }

  /** Drops what has not been used since the last call. */
  age(): void {
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
  }

  /** Call this when the allowance has fallen. */
  shrink(): void {
    this.#old = new Map();
    if (this.#youngBytes > generationBytes()) [this.#young, this.#youngBytes] = [new Map(), 0];
  }

  batch(name: string): Batch | undefined {
    return this.#get(name) as Batch | undefined;
  }

  keepBatch(name: string, batch: Batch): void {
    this.#set(name, { value: batch, bytes: OBJECT_BYTES + name.length + COPIES * batch.bytes });
  }

  /** Takes the name of a batch, or a revision for its first part. */
  forget(key: string | number): void {
    this.#youngBytes -= this.#young.get(key)?.bytes ?? 0;
    this.#young.delete(key);
    this.#old.delete(key);
  }

  keep(read: RevisionEvents): CachedPart {
    const known = this.#part(read);
    if (known !== undefined) return known;
    const events = read.events.map(({ key, kind, previousBytes, previousRevision }) => {
      return { kind, key: owned(key), previousRevision, previousBytes };
    });
    const part: CachedPart = {
      revision: read.revision,
      part: read.part,
      events,
      plain: { events: [] },
      withPrevious: { events: [] },
      next: undefined,
      bytes: events.reduce((sum, { key }) => sum + OBJECT_BYTES + key.length, OBJECT_BYTES),
    };
    this.#set(keyOf(part), { value: part, bytes: part.bytes });
    return part;
  }

  /** The parts at these places, which must not be compacted. */
  *partsAt(places: readonly EventPlace[]): Generator<CachedPart> {
    for (let from = 0; from < places.length; from += PARTS_AT_ONCE) {
      const some = places.slice(from, from + PARTS_AT_ONCE);
      const known = some.map((place) => this.#part(place));
      const missing = some.filter((_, at) => known[at] === undefined);
      const read = readParts(this.#state, missing);
      for (const part of known) yield part ?? this.keep(read.next().value as RevisionEvents);
    }
  }

  /** All parts from a place on, which must not be compacted. The caller wants about so many. */
  *partsFrom(from: EventPlace, wanted: number): Generator<CachedPart> {
    let [place, before]: [EventPlace, CachedPart | undefined] = [from, undefined];
    for (let part = this.#part(place); part !== undefined; part = this.#part(place)) {
      yield part;
      before = part;
      place = part.next ?? { revision: part.revision, part: part.part + 1 };
    }
    const { deletion, revision: latest } = readCounters(this.#state);
    const link = (revision: number, part: number): void => {
      if (before !== undefined && before.revision !== deletion?.revision)
        before.next = { revision, part };
    };
    for (const read of eventsFrom(this.#state, place, Math.min(wanted, PARTS_AT_ONCE))) {
      link(read.revision, read.part);
      before = this.keep(read);
      yield before;
    }
    link(latest + 1, 0);
  }

  /** Yields the events with the records that the query asks for, and reads only those that are taken. */
  *complete(wanted: readonly WantedEvent[], query: WatchQuery): Generator<WatchEvent, undefined> {
    const known = wanted.map(({ part, place }) =>
      query.records ? completedOf(part, query).events[place] : bare(part.events[place] as KeyEvent),
    );
    const missing = wanted
      .filter((_, at) => known[at] === undefined)
      .map(({ part, place }) => ({
        event: part.events[place] as KeyEvent,
        revision: part.revision,
      }));
    const read = recordsOf(this.#state, missing, query.previous);
    for (const [at, each] of wanted.entries())
      yield known[at] ?? this.#add(each, query, read.next().value as EventRecords);
    return undefined;
  }

  /** The last message of a revision. Queries that want all of one part get the same, which is encoded once. */
  message(first: CachedPart, events: readonly WatchEvent[], query: WatchQuery): RevisionMessage {
    const message = { kind: "events", revision: first.revision, events, isLast: true } as const;
    const completed = completedOf(first, query);
    const isWhole =
      events.length === first.events.length &&
      events.every((event, place) => event === completed.events[place]);
    if (!isWhole) return message;
    completed.whole ??= message;
    return completed.whole;
  }

  #add({ part, place }: WantedEvent, query: WatchQuery, read: EventRecords): WatchEvent {
    const { key, kind, previousRevision } = read.event;
    const [record, previous] = [ownedRecord(read.record), ownedRecord(read.previous)];
    const event: WatchEvent =
      query.previous && previous === undefined && previousRevision !== 0
        ? { kind, key, record, previous, isPreviousCompacted: true }
        : { kind, key, record, previous };
    this.reads++;
    const bytes = part.bytes + OBJECT_BYTES + COPIES * eventBytes(event);
    // The previous values of one part can have a gigabyte.
    if (bytes > generationBytes()) return event;
    completedOf(part, query).events[place] = event;
    part.bytes = bytes;
    this.#set(keyOf(part), { value: part, bytes });
    return event;
  }

  #part(place: EventPlace): CachedPart | undefined {
    return this.#get(keyOf(place)) as CachedPart | undefined;
  }

  #get(key: string | number): Entry["value"] | undefined {
    const young = this.#young.get(key);
    const old = young === undefined ? this.#old.get(key) : undefined;
    if (old !== undefined) this.#set(key, old);
    return (young ?? old)?.value;
  }

  #set(key: string | number, entry: Entry): void {
    this.forget(key);
    if (this.#youngBytes + entry.bytes > generationBytes()) this.age();
    this.#young.set(key, entry);
    this.#youngBytes += entry.bytes;
  }
}

function generationBytes(): number {
  return (THRESHOLDS.watch.cacheBytes ?? allowanceOf("eventCache")) / 2;
}

function keyOf({ part, revision }: EventPlace): string | number {
  return part === 0 ? revision : `${revision}.${part}`;
}

function completedOf(part: CachedPart, { previous }: WatchQuery): Completed {
  return previous ? part.withPrevious : part.plain;
}

function bare({ key, kind }: KeyEvent): WatchEvent {
  return { kind, key, record: undefined, previous: undefined };
}

/** A slice would keep all of a larger buffer alive. */
function owned(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > bytes.length + OBJECT_BYTES ? new Uint8Array(bytes) : bytes;
}

function ownedRecord(record: KeyRecord | undefined): KeyRecord | undefined {
  if (record === undefined) return undefined;
  const value = owned(record.value);
  return value === record.value ? record : { ...record, value };
}
