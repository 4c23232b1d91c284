/**
 * What a storage engine provides: two ordered byte maps that one thread reads while another writes
 * them atomically. Stores, formats, fence and recovery are built on this, once for all engines.
 */
import type { StateStore, Tally } from "@caucus/kv";
import type { DataDirectory } from "../data-directory.ts";
import type { Generations } from "../generation-install.ts";
import type { EngineName, StorageCounts } from "../ports.ts";
import type { Journal } from "../storage-write.ts";

export type ColumnName = "log" | "state";

export interface Engine {
  readonly name: EngineName;
  /**
   * Opens or creates the database, and locks the directory against other processes. If the engine
   * buffers writes, it needs about `bufferBytes` of room on the disk to write them out.
   */
  open(directory: DataDirectory, bufferBytes?: number): Promise<Database>;
  /** Gives a reader thread access to a database that the main thread has opened. */
  attachReader(handle: DatabaseHandle, directory: DataDirectory): DatabaseReads;
}

/** An open database, as a reader thread sees it. */
export type DatabaseReads = Pick<
  Database,
  | "detach"
  | "get"
  | "getMany"
  | "iterate"
  | "textScans"
  | "keepsSnapshots"
  | "readValues"
  | "refresh"
  | "tally"
>;

export interface WriterDisk {
  /** As given to `open`. */
  readonly bufferBytes: number;
  /** Asks the file system. */
  freeBytes(): number;
}

export interface StoredTally extends Tally {
  /** True only for a key that it has counted. A later read could not tell, since the writer thread goes on. */
  readonly has?: (key: Uint8Array) => boolean;
}

/** Identifies an open database to the other threads of the process. */
export type DatabaseHandle = bigint | string;

/** An open database, as the main thread sees it. */
export interface Database {
  readonly engine: EngineName;
  /** Whether opening it again may free room that it can't free while it is open. */
  readonly freesRoomOnOpen: boolean;
  /** Whether each iterator is a snapshot that may stay open. Otherwise all reads share one until `refresh`. */
  readonly keepsSnapshots: boolean;
  /** Valid until `close`. */
  readonly handle: DatabaseHandle;
  get(column: ColumnName, key: Uint8Array): Uint8Array | undefined;
  /** Only for engines where that is faster than a `get` for each key. `fillsCache`: default true. */
  getMany?(
    column: ColumnName,
    keys: readonly Uint8Array[],
    fillsCache?: boolean,
  ): readonly (Uint8Array | undefined)[];
  /** Returns an iterator over [from, to). The caller must close it. `fillsCache`: it may be read again. */
  iterate(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    fillsCache?: boolean,
  ): RowIterator;
  /**
   * Only for engines that read keys faster as text. Call it before `iterate`. The function opens a scan of
   * the same point in time as that iterator, or returns undefined if something has been written since.
   */
  textScans?(
    column: ColumnName,
  ): (from: Uint8Array, to: Uint8Array, pageBytes: number) => TextScan | undefined;
  /** Counts up to `limit` records of [from, to). Undefined if that is no faster than reading them. */
  tally?(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    limit: number,
  ): StoredTally | undefined;
  /**
   * Calls `page` with the values of [from, to) in key order, about `pageBytes` at a time. Stops
   * when `page` returns false or no values are left.
   */
  readValues(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    page: (values: readonly Uint8Array[]) => boolean,
  ): void;
  /** Makes later reads see everything that the writer thread has committed so far. */
  refresh(): void;
  /** Bytes within the database's files that hold nothing and will be used again. */
  reusableBytes(): number;
  /** Whether the engine is writing files in the background. Absent if it never does. */
  isCompacting?(): boolean;
  /** Engines differ in how they keep a snapshot of the state. */
  openState(
    journal: CountedJournal,
    generations: Generations,
    freeBytes: () => number,
  ): StateStore & { close(): void; handOver(): void };
  /** A reader thread calls this in place of `close`. */
  detach(): Promise<void>;
  /** The other threads must have ended. */
  close(): Promise<void>;
}

export type CountedJournal = Journal & { counts(): StorageCounts };

export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The records of one range in key order. Within one turn, they are of one point in time. */
export interface RowIterator {
  /** Returns up to `count` records, and about as many bytes as one page. Empty at the end. */
  next(count: number): readonly Row[];
  /** Continues at the first key at or after `key`, which must be in the range. */
  seek(key: Uint8Array): void;
  close(): void;
}

export interface TextScan {
  /** Like that of a `RowIterator`, but undefined if a key is not UTF-8. Those rows are then lost. */
  next(count: number): readonly Row[] | undefined;
  seek(key: Uint8Array): void;
  close(): void;
}

/** Adds an operation to a batch. Without a value, it deletes the key. */
export type AddOperation = (
  column: ColumnName,
  key: Uint8Array,
  value: Uint8Array | undefined,
) => void;

/** An open database, as the writer thread sees it. All calls block, and throw if the disk fails. */
export interface BatchWriter {
  /** How long a write that needs no fsync should wait for others to share a commit with. */
  readonly lingerMs: number;
  /** Whether `clear` or `reclaim` has work left. Each commit, even an empty one, does some. */
  readonly isClearing: boolean;
  /** Atomically writes what `fill` adds. With `sync`, all commits so far are then on disk. */
  commit(fill: (add: AddOperation) => void, sync: boolean): void;
  /** Deletes [from, to), now or later, and not atomically. Nothing may be written there again. */
  clear(column: ColumnName, from: Uint8Array, to: Uint8Array): void;
  /** Begins to free the room of deleted records. Absent if the engine does that unasked. */
  reclaim?(bufferBytes: number): void;
  close(): void;
}
