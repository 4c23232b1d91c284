import { assert, onMemoryShort, type Steps } from "@caucus/base";
import {
  type ChangeSet,
  heldBytes,
  type KeyRange,
  type StateChange,
  type StateInstall,
  type StateRange,
  type StateRecord,
  type StateSnapshot,
  type StateStore,
  type Tally,
} from "@caucus/kv";
import { bytesToText } from "../bytes-text.ts";
import { GenerationInstall, type Generations } from "../generation-install.ts";
import { type Journal, partsOf, type StorageWrite } from "../storage-write.ts";
import { DatabaseSnapshot } from "./database-snapshot.ts";
import type { Database } from "./engine.ts";
import { pooledStateKey } from "./key-layout.ts";
import { ReadCache } from "./read-cache.ts";
import { EmptiedRanges } from "./scans/emptied-ranges.ts";
import { StateScans } from "./scans/state-scans.ts";
import { StoredScans } from "./scans/stored-scans.ts";
import { UnwrittenChanges } from "./unwritten-changes.ts";
import { OperationBuffers, releasable, spentBuffers } from "./write-encoder.ts";

/** N157: with the largest batch on top, this is still below the limit of the writer's queue. */
const UNWRITTEN_BYTES_MAX: number = 16 * 1024 * 1024;

/** S20: `writeBehind` gathers changes for this long, in ms. */
const GATHER_MS = 100;
/** Or up to so many `heldBytes`. Entries of the log wait a few milliseconds behind such a write. */
const GATHERED_BYTES_MAX: number = 512 * 1024;

/**
 * The state in a database. Reads go through an overlay with the changes that the database does not
 * have yet. They gather there, and go to the journal as one write with one record for each key.
 */
export class DatabaseStateStore implements StateStore {
  readonly #database: Database;
  readonly #journal: Journal;
  readonly #generations: Generations;
  readonly #stored: StoredScans;
  #cache: ReadCache = new ReadCache();
  #overlay: UnwrittenChanges = new UnwrittenChanges();
  #scans: StateScans = this.#newScans();
  /** The generation that these belong to. */
  #known: number | undefined;
  readonly #snapshots: Set<DatabaseSnapshot> = new Set();
  readonly #stopShrinking = onMemoryShort(() => {
    this.#cache = new ReadCache();
    this.#scans.shrink();
  });
  #durableWrites = 0;
  /** The calls of `write` and `writeBehind` that the journal has not been given, and their size. */
  #gatheredWrites = 0;
  #gatheredBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Whether the journal has been given a write since the last `flush`. */
  #isUnflushed: boolean = false;
  /** What the journal has been given, and the database lacks. */
  #unwrittenBytes = 0;

  constructor(database: Database, journal: Journal, generations: Generations) {
    this.#database = database;
    this.#journal = journal;
    this.#generations = generations;
    this.#stored = new StoredScans(database);
  }

  get(key: Uint8Array, text: string = bytesToText(key)): Uint8Array | undefined {
    const generation = this.#generation();
    const cached = this.#cache.get(text);
    if (cached !== undefined) return cached;
    const unwritten = this.#overlay.get(key, text);
    if (unwritten !== undefined) return unwritten.value;
    const value = this.#database.get("state", pooledStateKey(generation, key));
    if (value !== undefined) this.#cache.add(text, value);
    return value;
  }

  /** Adds nothing to the cache, which a large batch would only flush. */
  getMany(
    keys: readonly Uint8Array[],
    texts: readonly string[],
  ): readonly (Uint8Array | undefined)[] {
    const generation = this.#generation();
    const values: (Uint8Array | undefined)[] = [];
    const missing: number[] = [];
    const wanted: Uint8Array[] = [];
    for (const key of keys) {
      const text = texts[values.length] as string;
      const unwritten = this.#overlay.get(key, text);
      const value = unwritten === undefined ? this.#cache.get(text) : unwritten.value;
      if (unwritten === undefined && value === undefined) {
        missing.push(values.length);
        wanted.push(pooledStateKey(generation, key));
      }
      values.push(value);
    }
    const database = this.#database;
    const stored = wanted.length > 0 ? database.getMany?.("state", wanted) : undefined;
    wanted.forEach((key, at) => {
      values[missing[at] as number] = stored ? stored[at] : database.get("state", key);
    });
    return values;
  }

  scan(range: StateRange): readonly StateRecord[] {
    this.#generation();
    return this.#scans.scan(range);
  }

  tally(range: StateRange): Tally | undefined {
    this.#generation();
    return this.#scans.tally(range);
  }

  scanValues(range: KeyRange, bytesMax: number): readonly Uint8Array[] | undefined {
    const generation = this.#generation();
    return this.#overlay.touches(range)
      ? undefined
      : this.#stored.values(generation, range, bytesMax);
  }

  #newScans(): StateScans {
    const scanStored = (range: StateRange) => this.#stored.scan(this.#generation(), range);
    return new StateScans({
      getMany: (keys, texts) => this.getMany(keys, texts),
      scan: (range) => this.#overlay.scan(range, scanStored),
      // Only the database counts, so the overlay must not change which keys exist.
      tally: (range) => {
        const stored = this.#stored.tally(this.#generation(), range);
        return stored && this.#overlay.keeps(range, stored) ? stored : undefined;
      },
    });
  }

  write(changes: readonly StateChange[]): void {
    this.#gather(changes);
    this.handOver();
  }

  writeBehind(changes: readonly StateChange[]): void {
    this.#gather(changes);
    if (this.#gatheredBytes >= GATHERED_BYTES_MAX) this.handOver();
    else this.#timer ??= setTimeout(() => this.handOver(), GATHER_MS);
  }

  flush(): void {
    this.handOver();
    if (this.#isUnflushed) this.#journal.flush(() => undefined);
    this.#isUnflushed = false;
  }

  /** S18: the changes themselves become a layer of the overlay. */
  *prepare(changes: ChangeSet): Steps<() => void> {
    const generation = this.#generation();
    const buffers = new OperationBuffers();
    const encoded: Uint8Array[] = [];
    let bytes = 0;
    const finder = new EmptiedRanges(this, changes);
    for (const part of partsOf(changes.between({ from: new Uint8Array(0), to: undefined }))) {
      for (const { key, value } of part.changes) {
        if (value !== undefined) this.#scans.expect(bytesToText(key));
      }
      buffers.addState(generation, part.changes);
      const operations = buffers.take();
      encoded.push(...operations.map(releasable));
      buffers.reuse(spentBuffers(operations));
      bytes += part.bytes;
      yield part.bytes;
      yield* finder.pass(part.changes);
    }
    return () => {
      assert(this.#generation() === generation, "a write was prepared for another state");
      this.handOver();
      this.#overlay.add(changes);
      this.#scans.emptied(finder.found);
      this.#cache = new ReadCache();
      this.#append({ kind: "state", generation, changes: [], encoded }, 1, bytes);
    };
  }

  #gather(changes: readonly StateChange[]): void {
    this.#generation();
    for (const change of changes) {
      const { key, text = bytesToText(key), value } = change;
      this.#gatheredBytes += heldBytes(key, value);
      this.#cache.update(text, value);
      this.#scans.written(text, value !== undefined);
      this.#overlay.gather(change, text);
    }
    this.#gatheredWrites++;
  }

  /** K23: what was gathered for a generation that has been replaced is gone, but its writes count. */
  handOver(): void {
    if (this.#gatheredWrites === 0) return;
    const generation = this.#generation();
    const changes = this.#overlay.takeGathered();
    this.#append({ kind: "state", generation, changes }, this.#gatheredWrites, this.#gatheredBytes);
    this.#gatheredWrites = this.#gatheredBytes = 0;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** `write` stands for so many `calls`, and is the newest one of the overlay. */
  #append(write: StorageWrite, calls: number, bytes: number): void {
    this.#unwrittenBytes += bytes;
    this.#isUnflushed = true;
    const overlay = this.#overlay;
    this.#journal.append(
      write,
      (error) => {
        if (error === undefined) this.#durableWrites += calls;
      },
      (error) => {
        this.#unwrittenBytes -= bytes;
        this.#stored.release();
        // A poisoned store keeps its overlay, so that reads still see what they have seen before.
        if (error === undefined) overlay.written();
      },
    );
  }

  isBackedUp(): boolean {
    return this.#unwrittenBytes > UNWRITTEN_BYTES_MAX;
  }

  durableWrites(): number {
    return this.#durableWrites;
  }

  snapshot(): StateSnapshot {
    this.handOver();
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
    this.#stopShrinking();
    clearTimeout(this.#timer);
    this.#stored.release();
    for (const snapshot of [...this.#snapshots]) snapshot.close();
  }

  /** The generation in force. What was remembered of another one is dropped. */
  #generation(): number {
    const { inForce } = this.#generations;
    if (inForce !== this.#known) {
      this.#known = inForce;
      this.#cache = new ReadCache();
      this.#overlay = new UnwrittenChanges();
      this.#scans = this.#newScans();
    }
    return inForce;
  }
}
