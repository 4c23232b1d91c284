/** Types of the native RocksDB binding, and the function that loads it. */
import { createRequire } from "node:module";
import { assert } from "@caucus/base";

/** Opaque pointers of the binding. */
export interface DatabaseContext {
  readonly opaque: "database";
}
export interface Column {
  readonly opaque: "column";
}
export interface IteratorContext {
  readonly opaque: "iterator";
}
export interface BatchContext {
  readonly opaque: "batch";
}

export interface IteratorOptions {
  readonly column: Column;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly highWaterMarkBytes?: number;
  /** If false, the rows contain no keys, which halves the number of buffers. */
  readonly keys?: boolean;
  readonly values?: boolean;
  /** Default false: each seek then reads and decompresses its blocks anew. */
  readonly fillCache?: boolean;
  /** Always set both encodings: the binding reads uninitialized memory if they are missing. */
  readonly keyEncoding: "buffer" | "utf8";
  readonly valueEncoding: "buffer";
}

/**
 * The native functions of `@nxtedition/rocksdb`, as its binding.cc defines them. They are
 * synchronous unless they take a callback. We call them directly, without the
 * `abstract-level` classes around them. Any call on a closed database crashes the process;
 * RocksDatabase prevents that.
 */
export interface RocksBinding {
  /**
   * Creates a database object for a location, or attaches to another
   * thread's database by its handle.
   */
  db_init(locationOrHandle: string | bigint): DatabaseContext;
  /**
   * If attached to an open database, returns its columns at once. Otherwise passes them to `done`.
   */
  db_open(
    database: DatabaseContext,
    options: object,
    done: (error: Error | null, columns?: Readonly<Record<string, Column>>) => void,
  ): Readonly<Record<string, Column>> | undefined;
  db_get_property(database: DatabaseContext, name: string): string;
  /** Rises with every write. */
  db_get_latest_sequence(database: DatabaseContext): number;
  db_get_handle(database: DatabaseContext): bigint;
  db_close(database: DatabaseContext, done: (error: Error | null) => void): void;
  db_get_many_sync(
    database: DatabaseContext,
    keys: readonly Uint8Array[],
    options: {
      readonly column: Column;
      readonly valueEncoding: "buffer";
      readonly fillCache?: boolean;
    },
  ): readonly (Uint8Array | undefined | null)[];
  /** Deletes a range by writing one range tombstone at once, without a sync. */
  db_clear(
    database: DatabaseContext,
    options: { readonly column: Column; readonly gte: Uint8Array; readonly lt: Uint8Array },
  ): void;
  iterator_init(database: DatabaseContext, options: IteratorOptions): IteratorContext;
  iterator_seek(iterator: IteratorContext, target: Uint8Array): void;
  /**
   * Returns keys (or undefined) and values alternately. The row that exceeds
   * `highWaterMarkBytes` is the last one.
   */
  iterator_nextv_sync<Row extends Uint8Array | string = Uint8Array>(
    iterator: IteratorContext,
    count: number,
  ): { readonly rows: readonly (Row | undefined)[]; readonly finished: boolean };
  iterator_close(iterator: IteratorContext): void;
  batch_init(): BatchContext;
  batch_put(
    batch: BatchContext,
    key: Uint8Array,
    value: Uint8Array,
    options: { readonly column: Column },
  ): void;
  batch_del(batch: BatchContext, key: Uint8Array, options: { readonly column: Column }): void;
  batch_clear(batch: BatchContext): void;
  batch_write(
    database: DatabaseContext,
    batch: BatchContext,
    options: { readonly sync: boolean },
  ): void;
}

export function loadRocksBinding(): RocksBinding {
  return createRequire(import.meta.url)("@nxtedition/rocksdb/binding.js") as RocksBinding;
}

/** Gives a thread the database that another one has opened, and its columns. */
export function attachTo(
  binding: RocksBinding,
  handle: bigint | string,
): [DatabaseContext, Readonly<Record<string, Column>>] {
  const database = binding.db_init(handle);
  const columns = binding.db_open(database, {}, () => undefined);
  assert(columns !== undefined, "the database is not open");
  return [database, columns];
}
