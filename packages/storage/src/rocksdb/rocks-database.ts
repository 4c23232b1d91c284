import { assert, MEMORY, partitionPoint } from "@caucus/base";
import { DatabaseStateStore } from "../database/database-state-store.ts";
import type {
  ColumnName,
  Database,
  DatabaseHandle,
  RowIterator,
  StoredTally,
  TextScan,
} from "../database/engine.ts";
import { LOG_COLUMN, STATE_COLUMN } from "../database/key-layout.ts";
import type { Generations } from "../generation-install.ts";
import type { Journal } from "../storage-write.ts";
import {
  attachTo,
  type Column,
  type DatabaseContext,
  type IteratorContext,
  type IteratorOptions,
  type RocksBinding,
} from "./binding.ts";
import { LOG_BUFFER_BYTES_MAX } from "./memtable-filler.ts";
import { NOT_UTF8, plain, RocksIterator, rowsOf, textRowsOf } from "./rocks-iterators.ts";

/** The index of each file stays in memory, with an entry for each block. The default is 4 KiB. */
const BLOCK_BYTES: number = 16 * 1024;

/**
 * One flush, and two compactions. With one, a long compaction of the state would let the log's column reach 20 files
 * at level 0, where RocksDB slows every write down. It starts the second only when it has fallen behind.
 */
const BACKGROUND_JOBS = 3;

/**
 * Small memtables also keep the write-ahead log small, because RocksDB deletes that log once both
 * columns have been flushed. Opening the database replays it. The binding's own option for limiting
 * the write-ahead log does not help: it sets a different field.
 */
function openOptions(bufferBytes: number): object {
  const buffered = { compaction: "level", memtableMemoryBudget: bufferBytes };
  // The lower levels are compressed with Zstandard anyway. This option would only add a dictionary.
  const column = {
    ...buffered,
    cacheSize: MEMORY.blockCache,
    compression: false,
    blockSize: BLOCK_BYTES,
  };
  return {
    createIfMissing: true,
    walCompression: false,
    parallelism: BACKGROUND_JOBS,
    columns: {
      // Unused, but the largest memtable decides how much is allocated for the write-ahead log.
      default: buffered,
      [LOG_COLUMN]: {
        ...column,
        memtableMemoryBudget: Math.min(bufferBytes, LOG_BUFFER_BYTES_MAX),
      },
      // With a filter for the memtables, the put of a new key does not search them for an old record.
      [STATE_COLUMN]: {
        ...column,
        cacheSize: MEMORY.blockCache + MEMORY.extraCache,
        optimize: "point-lookup",
        filterPolicy: "bloomfilter:10",
      },
    },
  };
}

/** Maximum number of values in a page, which matters when the values are small. */
const VALUES_PER_PAGE = 512;

/** A read holds a block for each key until it ends. So many blocks fit into the processor's cache. */
const KEYS_PER_READ = 32;

/**
 * The database that this process has opened. Other threads attach to it by its handle.
 */
export class RocksDatabase implements Database {
  readonly engine = "rocksdb";
  /** It needs room before it gives any back, except when it is opened, which flushes it. */
  readonly freesRoomOnOpen = true;
  readonly keepsSnapshots = true;
  readonly #columns: Readonly<Record<ColumnName, Column>>;
  readonly #binding: RocksBinding;
  /** Must stay referenced: the binding closes the database when this is garbage-collected. */
  readonly #context: DatabaseContext;
  #isClosed: boolean = false;

  private constructor(
    binding: RocksBinding,
    context: DatabaseContext,
    columns: Readonly<Record<string, Column>>,
  ) {
    this.#binding = binding;
    this.#context = context;
    this.#columns = { log: columns[LOG_COLUMN] as Column, state: columns[STATE_COLUMN] as Column };
  }

  /**
   * Opens the database at `location`, whose parent must exist. Rejects with
   * the binding's coded errors.
   */
  static open(
    binding: RocksBinding,
    location: string,
    bufferBytes: number = MEMORY.memtables,
  ): Promise<RocksDatabase> {
    const context = binding.db_init(location);
    return new Promise((resolve, reject) => {
      binding.db_open(context, openOptions(bufferBytes), (error, columns) => {
        if (error !== null) reject(error);
        else resolve(new RocksDatabase(binding, context, columns ?? {}));
      });
    });
  }

  /** For another thread than the one that has opened it. */
  static attach(binding: RocksBinding, handle: DatabaseHandle): RocksDatabase {
    return new RocksDatabase(binding, ...attachTo(binding, handle));
  }

  get handle(): bigint {
    this.#assertOpen();
    return this.#binding.db_get_handle(this.#context);
  }

  get(column: ColumnName, key: Uint8Array): Uint8Array | undefined {
    return this.getMany(column, [key])[0];
  }

  /** Most of what a small read costs is the call of the binding. */
  getMany(
    column: ColumnName,
    keys: readonly Uint8Array[],
    fillCache = true,
  ): readonly (Uint8Array | undefined)[] {
    this.#assertOpen();
    const options = { column: this.#columns[column], valueEncoding: "buffer", fillCache } as const;
    const values: (Uint8Array | undefined)[] = [];
    for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
      const batch = keys.length > KEYS_PER_READ ? keys.slice(at, at + KEYS_PER_READ) : keys;
      for (const value of this.#binding.db_get_many_sync(this.#context, batch, options)) {
        assert(value !== null, "the values of one read must have less than 2 GiB");
        values.push(value && plain(value));
      }
    }
    return values;
  }

  /** Returns an iterator over a frozen view of [from, to). The caller must close it. */
  iterate(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    fillsCache = false,
  ): RowIterator {
    const context = this.#iterator(column, from, to, pageBytes, "buffer", fillsCache);
    return new RocksIterator(this.#binding, context, () => this.#isClosed, rowsOf);
  }

  textScans(
    column: ColumnName,
  ): (from: Uint8Array, to: Uint8Array, pageBytes: number) => TextScan | undefined {
    this.#assertOpen();
    const [binding, database] = [this.#binding, this.#context];
    const sequence = binding.db_get_latest_sequence(database);
    return (from, to, pageBytes) => {
      const context = this.#iterator(column, from, to, pageBytes, "utf8", true);
      const scan = new RocksIterator(binding, context, () => this.#isClosed, textRowsOf);
      if (binding.db_get_latest_sequence(database) === sequence) return scan;
      scan.close();
      return undefined;
    };
  }

  /** The binding can't skip rows, but it makes a key into text at a fraction of a buffer's cost. */
  tally(column: ColumnName, gte: Uint8Array, lt: Uint8Array, limit: number): StoredTally | undefined {
    this.#assertOpen();
    const context = this.#binding.iterator_init(this.#context, {
      column: this.#columns[column],
      gte,
      lt,
      values: false,
      fillCache: true,
      keyEncoding: "utf8",
      valueEncoding: "buffer",
    });
    try {
      const { rows } = this.#binding.iterator_nextv_sync<string>(context, limit);
      const last = rows.at(-2);
      if (last?.includes(NOT_UTF8)) return undefined;
      // Some texts are not in the order of their bytes, which can only make this deny a key.
      const has = ({ buffer, byteOffset, length }: Uint8Array): boolean => {
        const text = Buffer.from(buffer, byteOffset, length).toString();
        const place = partitionPoint(rows, (_cell, at) => (rows[at & ~1] as string) < text);
        return rows[place] === text && !text.includes(NOT_UTF8);
      };
      return { count: rows.length / 2, last: last === undefined ? last : Buffer.from(last), has };
    } finally {
      this.#binding.iterator_close(context);
    }
  }

  readValues(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    page: (values: readonly Uint8Array[]) => boolean,
  ): void {
    const context = this.#iterator(column, from, to, pageBytes, undefined, false);
    try {
      for (let more = true; more; ) {
        const { rows, finished } = this.#binding.iterator_nextv_sync(context, VALUES_PER_PAGE);
        const values: Uint8Array[] = [];
        for (let i = 1; i < rows.length; i += 2) values.push(plain(rows[i] as Uint8Array));
        more = page(values) && !finished;
      }
    } finally {
      this.#binding.iterator_close(context);
    }
  }

  refresh(): void {
    // Every read sees the latest write.
  }

  /** RocksDB gives free space back to the file system. */
  reusableBytes(): number {
    return 0;
  }

  isCompacting(): boolean {
    this.#assertOpen();
    return ["flushes", "compactions"].some(
      (jobs) =>
        Number(this.#binding.db_get_property(this.#context, `rocksdb.num-running-${jobs}`)) > 0,
    );
  }

  openState(journal: Journal, generations: Generations): DatabaseStateStore {
    return new DatabaseStateStore(this, journal, generations);
  }

  async detach(): Promise<void> {
    this.#isClosed = true;
  }

  close(): Promise<void> {
    this.#assertOpen();
    this.#isClosed = true;
    return new Promise((resolve, reject) => {
      this.#binding.db_close(this.#context, (error) =>
        error === null ? resolve() : reject(error),
      );
    });
  }

  #iterator(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    highWaterMarkBytes: number,
    keyEncoding: IteratorOptions["keyEncoding"] | undefined,
    fillCache: boolean,
  ): IteratorContext {
    this.#assertOpen();
    const options: IteratorOptions = {
      column: this.#columns[column],
      gte: from,
      lt: to,
      highWaterMarkBytes,
      keys: keyEncoding !== undefined,
      fillCache,
      keyEncoding: keyEncoding ?? "buffer",
      valueEncoding: "buffer",
    };
    return this.#binding.iterator_init(this.#context, options);
  }

  #assertOpen(): void {
    assert(!this.#isClosed, "the database is closed");
  }
}
