import { assert, type Steps } from "@caucus/base";
import {
  heldBytes,
  type StateChange,
  type StateInstall,
  type StateRange,
  type StateRecord,
  type StateSnapshot,
  type StateStore,
} from "@caucus/kv";
import { bytesToText, textToBytes } from "../bytes-text.ts";
import { GenerationInstall, type Generations } from "../generation-install.ts";
import { type Journal, partsOf, type StorageWrite } from "../storage-write.ts";
import { DatabaseSnapshot } from "./database-snapshot.ts";
import { EmptyRanges, findEmptyRanges } from "./empty-ranges.ts";
import type { Database, Row } from "./engine.ts";
import { GENERATION_PREFIX_BYTES, generationKey, stateKey } from "./key-layout.ts";
import { type Unwritten, UnwrittenChanges } from "./unwritten-changes.ts";
import { OperationBuffers } from "./write-encoder.ts";

/** As text, keys have only units up to 0xff. */
const AFTER_ALL_KEYS = "\u0100";
const SCAN_PAGE_RECORDS = 128;
const SCAN_PAGE_BYTES: number = 1024 * 1024;

/** N157: with the largest batch on top, this is still below the limit of the writer's queue. */
const UNWRITTEN_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * The state in a database. Reads go through an overlay with the changes that
 * the database does not have yet.
 */
export class DatabaseStateStore implements StateStore {
  readonly #database: Database;
  readonly #journal: Journal;
  readonly #generations: Generations;
  #cache: ReadCache = new ReadCache();
  #overlay: UnwrittenChanges = new UnwrittenChanges();
  #empty: EmptyRanges = new EmptyRanges();
  /** The generation that these belong to. */
  #known: number | undefined;
  readonly #snapshots: Set<DatabaseSnapshot> = new Set();
  #durableWrites = 0;
  #unwrittenBytes = 0;
  /** Whether a prepared write waits until the database has all earlier ones. */
  #isDraining: boolean = false;

  constructor(database: Database, journal: Journal, generations: Generations) {
    this.#database = database;
    this.#journal = journal;
    this.#generations = generations;
  }

  get(key: Uint8Array, text: string = bytesToText(key)): Uint8Array | undefined {
    const generation = this.#generation();
    const cached = this.#cache.get(text);
    if (cached !== undefined) return cached;
    const unwritten = this.#overlay.get(text);
    if (unwritten !== undefined) return unwritten.value;
    const value = this.#database.get("state", stateKey(generation, key));
    if (value !== undefined) this.#cache.add(text, value);
    return value;
  }

  /** Bypasses the cache, which a large batch would only flush. */
  getMany(
    keys: readonly Uint8Array[],
    texts: readonly string[],
  ): readonly (Uint8Array | undefined)[] {
    const generation = this.#generation();
    const database = this.#database;
    const wanted = Array.from(keys, (key) => stateKey(generation, key));
    const stored =
      database.getMany?.("state", wanted) ?? wanted.map((key) => database.get("state", key));
    return Array.from(texts, (text, place) => {
      const unwritten = this.#overlay.get(text);
      return unwritten === undefined ? stored[place] : unwritten.value;
    });
  }

  scan(range: StateRange): readonly StateRecord[] {
    const generation = this.#generation();
    let { from } = range;
    let records: readonly StateRecord[] = [];
    for (;;) {
      const limit = range.limit - records.length;
      const empty = this.#empty.next(bytesToText(from));
      const isLast =
        empty === undefined || (range.to !== undefined && bytesToText(range.to) <= empty.from);
      const part = this.#scan(generation, {
        from,
        to: isLast ? range.to : textToBytes(empty.from),
        limit,
      });
      records = records.length === 0 ? part : records.concat(part);
      if (isLast || records.length >= range.limit) return records;
      from = textToBytes(empty.to);
    }
  }

  #scan(generation: number, range: StateRange): readonly StateRecord[] {
    const from = stateKey(generation, range.from);
    const to =
      range.to === undefined ? generationKey(generation + 1) : stateKey(generation, range.to);
    const start = bytesToText(range.from);
    const end = range.to === undefined ? AFTER_ALL_KEYS : bytesToText(range.to);
    if (range.limit <= 0 || start >= end) return [];
    const overlay = this.#overlay.between(start, end);
    const iterator = this.#database.iterate("state", from, to, SCAN_PAGE_BYTES);
    let pageRecords = Math.min(range.limit, SCAN_PAGE_RECORDS);
    const nextPage = (): readonly Row[] => {
      const page = iterator.next(pageRecords);
      // The scan needs further pages if changes hide records of this one, maybe many.
      pageRecords = SCAN_PAGE_RECORDS;
      return page;
    };
    try {
      return mergeOverlay(nextPage, overlay, range.limit);
    } finally {
      iterator.close();
    }
  }

  write(changes: readonly StateChange[]): void {
    const generation = this.#generation();
    let bytes = 0;
    const texts = changes.map(({ key, text = bytesToText(key), value }) => {
      bytes += heldBytes(key, value);
      this.#cache.update(text, value);
      if (value !== undefined) this.#empty.fill(text);
      return text;
    });
    this.#append({ kind: "state", generation, changes }, this.#overlay.add(texts, changes), bytes);
  }

  /** S18: builds the next overlay aside. It replaces the present one once that is empty. */
  *prepare(changes: readonly StateChange[]): Steps<() => void> {
    const generation = this.#generation();
    const overlay = new UnwrittenChanges();
    const buffers = new OperationBuffers();
    let write = 0;
    let bytes = 0;
    for (const part of partsOf(changes)) {
      const texts = part.changes.map(({ key, text = bytesToText(key), value }) => {
        if (value !== undefined) this.#empty.fill(text);
        return text;
      });
      write = overlay.addPart(texts, part.changes);
      buffers.addState(generation, part.changes);
      bytes += part.bytes;
      yield part.bytes;
    }
    const emptied = yield* findEmptyRanges(this, changes, overlay);
    while (this.#unwrittenBytes > 0) {
      this.#isDraining = true;
      yield Number.POSITIVE_INFINITY;
    }
    return () => {
      assert(
        this.#unwrittenBytes === 0 && this.#generation() === generation,
        "the state must not change while a write is prepared",
      );
      this.#overlay = overlay;
      for (const range of emptied) this.#empty.add(range);
      this.#cache = new ReadCache();
      this.#append({ kind: "state", generation, changes, encoded: buffers.take() }, write, bytes);
    };
  }

  /** `write` is its number in the overlay. */
  #append(change: StorageWrite, write: number, bytes: number): void {
    const overlay = this.#overlay;
    this.#unwrittenBytes += bytes;
    this.#journal.append(
      change,
      (error) => {
        if (error === undefined) this.#durableWrites += 1;
      },
      (error) => {
        this.#unwrittenBytes -= bytes;
        this.#isDraining &&= this.#unwrittenBytes > 0;
        // A poisoned store keeps its overlay, so that reads still see what they have seen before.
        if (error === undefined) overlay.written(write);
      },
    );
  }

  isBackedUp(): boolean {
    return this.#isDraining || this.#unwrittenBytes > UNWRITTEN_BYTES_MAX;
  }

  durableWrites(): number {
    return this.#durableWrites;
  }

  snapshot(): StateSnapshot {
    const generation = this.#generations.inForce;
    const snapshot: DatabaseSnapshot = new DatabaseSnapshot(this.#database, generation, () => {
      this.#snapshots.delete(snapshot);
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  beginInstall(): StateInstall {
    return new GenerationInstall(this.#journal, this.#generations.take());
  }

  /** Closes all open snapshots. Call this before the database is closed. */
  close(): void {
    for (const snapshot of [...this.#snapshots]) snapshot.close();
  }

  /** The generation in force. What was remembered of another one is dropped. */
  #generation(): number {
    const { inForce } = this.#generations;
    if (inForce !== this.#known) {
      this.#known = inForce;
      this.#cache = new ReadCache();
      this.#overlay = new UnwrittenChanges();
      this.#empty = new EmptyRanges();
    }
    return inForce;
  }
}

/** Merges stored records and the overlay in key order. If both have a key, the overlay wins. */
function mergeOverlay(
  nextPage: () => readonly Row[],
  overlay: Iterator<readonly [string, Unwritten], undefined>,
  limit: number,
): StateRecord[] {
  const merged: StateRecord[] = [];
  let page = nextPage();
  let row = 0;
  let over = overlay.next().value;
  while (merged.length < limit) {
    if (row === page.length && page.length > 0) {
      page = nextPage();
      row = 0;
    }
    const stored = page[row];
    const storedText =
      stored === undefined ? undefined : bytesToText(stored.key).slice(GENERATION_PREFIX_BYTES);
    const [overText, unwritten] = over ?? [undefined, undefined];
    if (overText === undefined || unwritten === undefined) {
      if (stored === undefined) break;
      merged.push({ key: stored.key.subarray(GENERATION_PREFIX_BYTES), value: stored.value });
      row += 1;
      continue;
    }
    if (stored !== undefined && storedText !== undefined && storedText < overText) {
      merged.push({ key: stored.key.subarray(GENERATION_PREFIX_BYTES), value: stored.value });
      row += 1;
      continue;
    }
    if (storedText === overText) row += 1;
    over = overlay.next().value;
    if (unwritten.value !== undefined) merged.push({ key: unwritten.key, value: unwritten.value });
  }
  assert(merged.length <= limit, "a scan returned more than its limit");
  return merged;
}

/** Maximum number of records in each of the two parts. */
const RECORDS_MAX = 4_096;
/** Maximum size of a record with its key. With larger ones, the cache could take much memory. */
const RECORD_BYTES_MAX = 2_048;

/**
 * The current values of keys that were read lately. Most of what a small read costs is the call of
 * the engine's binding, and every request needs the same few records, such as the counters.
 */
export class ReadCache {
  #recent: Map<string, Uint8Array> = new Map();
  /** What `#recent` held when it was last full. Records that are read again return there. */
  #older: Map<string, Uint8Array> = new Map();

  get(key: string): Uint8Array | undefined {
    const recent = this.#recent.get(key);
    if (recent !== undefined) return recent;
    const older = this.#older.get(key);
    if (older === undefined) return undefined;
    this.#older.delete(key);
    this.add(key, older);
    return older;
  }

  /** Call this with what the database has, if `get` did not find the key. */
  add(key: string, value: Uint8Array): void {
    if (key.length + value.length > RECORD_BYTES_MAX) return;
    if (this.#recent.size >= RECORDS_MAX) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(key, value);
  }

  /** Call this for every write. Keys that nobody reads do not enter the cache. */
  update(key: string, value: Uint8Array | undefined): void {
    const fits = value !== undefined && key.length + value.length <= RECORD_BYTES_MAX;
    if (fits && this.#recent.has(key)) {
      this.#recent.set(key, value);
      return;
    }
    const isKnown = this.#recent.delete(key) || this.#older.delete(key);
    if (isKnown && value !== undefined) this.add(key, value);
  }
}
