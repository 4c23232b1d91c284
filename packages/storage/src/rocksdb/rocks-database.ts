import { assert } from "@caucus/base";
import { LOG_COLUMN, STATE_COLUMN } from "../database/key-layout.ts";
import type {
  Column,
  DatabaseContext,
  IteratorContext,
  IteratorOptions,
  RocksBinding,
} from "./binding.ts";

/**
 * Small memtables also keep the write-ahead log small, because RocksDB deletes that log once both
 * columns have been flushed. Opening the database replays it. The binding's own option for limiting
 * the write-ahead log does not help: it sets a different field.
 */
const COLUMN_OPTIONS = {
  compaction: "level",
  memtableMemoryBudget: 64 * 1024 * 1024,
  cacheSize: 32 * 1024 * 1024,
} as const;

const OPEN_OPTIONS = {
  createIfMissing: true,
  walCompression: false,
  parallelism: 1,
  columns: {
    default: { memtableMemoryBudget: 1024 * 1024 },
    // Entries are written once, rarely read and soon deleted, so compressing them is wasted work.
    [LOG_COLUMN]: { ...COLUMN_OPTIONS, compression: false },
    [STATE_COLUMN]: COLUMN_OPTIONS,
  },
} as const;

/** Maximum number of values in a page, which matters when the values are small. */
const VALUES_PER_PAGE = 512;

/**
 * The database that this process has opened. Reads run on this thread, and the
 * writer thread uses the handle.
 */
export class RocksDatabase {
  readonly log: Column;
  readonly state: Column;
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
    this.log = columns[LOG_COLUMN] as Column;
    this.state = columns[STATE_COLUMN] as Column;
  }

  /**
   * Opens the database at `location`, whose parent must exist. Rejects with
   * the binding's coded errors.
   */
  static open(binding: RocksBinding, location: string): Promise<RocksDatabase> {
    const context = binding.db_init(location);
    return new Promise((resolve, reject) => {
      binding.db_open(context, OPEN_OPTIONS, (error, columns) => {
        if (error !== null) reject(error);
        else resolve(new RocksDatabase(binding, context, columns ?? {}));
      });
    });
  }

  /** Lets the writer thread attach to this database. Valid until `close`. */
  get handle(): bigint {
    this.#assertOpen();
    return this.#binding.db_get_handle(this.#context);
  }

  get(column: Column, key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen();
    const options = { column, valueEncoding: "buffer" } as const;
    const value = this.#binding.db_get_many_sync(this.#context, [key], options)[0];
    return value === undefined ? undefined : plain(value);
  }

  /** Returns an iterator over a frozen view of [from, to). The caller must close it. */
  iterate(column: Column, from: Uint8Array, to: Uint8Array, pageBytes: number): RocksIterator {
    const context = this.#iterator(column, from, to, pageBytes, true);
    return new RocksIterator(this.#binding, context, () => this.#isClosed);
  }

  /**
   * Calls `page` with the values of [from, to) in key order, about `pageBytes` and at most
   * VALUES_PER_PAGE at a time. Stops when `page` returns false or no values are left.
   */
  readValues(
    column: Column,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    page: (values: readonly Uint8Array[]) => boolean,
  ): void {
    const context = this.#iterator(column, from, to, pageBytes, false);
    try {
      for (let more = true; more; ) {
        const { rows, finished } = this.#binding.iterator_nextv_sync(context, VALUES_PER_PAGE);
        const values: Uint8Array[] = [];
        for (let i = 1; i < rows.length; i += 2) values.push(rows[i] as Uint8Array);
        more = page(values) && !finished;
      }
    } finally {
      this.#binding.iterator_close(context);
    }
  }

  /** Closes the database. The writer thread must have ended. */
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
    column: Column,
    from: Uint8Array,
    to: Uint8Array,
    highWaterMarkBytes: number,
    keys: boolean,
  ): IteratorContext {
    this.#assertOpen();
    const encodings = { keyEncoding: "buffer", valueEncoding: "buffer" } as const;
    const options: IteratorOptions = {
      column,
      gte: from,
      lt: to,
      highWaterMarkBytes,
      keys,
      ...encodings,
    };
    return this.#binding.iterator_init(this.#context, options);
  }

  #assertOpen(): void {
    assert(!this.#isClosed, "the database is closed");
  }
}

export interface RocksRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The records of one range in key order, as they were when the iterator was created. */
export class RocksIterator {
  readonly #binding: RocksBinding;
  readonly #iterator: IteratorContext;
  readonly #databaseClosed: () => boolean;
  #isFinished: boolean = false;
  #isClosed: boolean = false;

  constructor(binding: RocksBinding, iterator: IteratorContext, databaseClosed: () => boolean) {
    this.#binding = binding;
    this.#iterator = iterator;
    this.#databaseClosed = databaseClosed;
  }

  /**
   * Returns the next records: up to `count`, and about as many bytes as one page. Returns
   * an empty list at the end.
   */
  next(count: number): readonly RocksRow[] {
    this.#assertOpen();
    if (this.#isFinished) return [];
    const { rows, finished } = this.#binding.iterator_nextv_sync(this.#iterator, count);
    this.#isFinished = finished;
    const records: RocksRow[] = [];
    for (let i = 0; i + 1 < rows.length; i += 2) {
      records.push({ key: plain(rows[i] as Uint8Array), value: plain(rows[i + 1] as Uint8Array) });
    }
    return records;
  }

  /** Continues at the first key at or after `key`, which must be in the range. */
  seek(key: Uint8Array): void {
    this.#assertOpen();
    this.#isFinished = false;
    this.#binding.iterator_seek(this.#iterator, key);
  }

  close(): void {
    // Closing the database has already closed its iterators.
    if (!this.#isClosed && !this.#databaseClosed()) this.#binding.iterator_close(this.#iterator);
    this.#isClosed = true;
  }

  #assertOpen(): void {
    assert(!this.#isClosed && !this.#databaseClosed(), "the iterator is closed");
  }
}

/** Returns the same bytes without the Buffer prototype. */
function plain(buffer: Uint8Array): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}
