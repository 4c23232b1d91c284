import { assert } from "@caucus/base";
import { keyAfter, type Tally } from "@caucus/kv";
import { type DataDirectory, damagedDatabase } from "../data-directory.ts";
import type { ColumnName, CountedJournal, Database, Row, RowIterator } from "../database/engine.ts";
import type { Generations } from "../generation-install.ts";
import type { DirectoryLock } from "./directory-lock.ts";
import {
  type Environment,
  PAGE_BYTES,
  STORED_KEY_BYTES_MAX,
  type TreeStats,
} from "./environment.ts";
import { LmdbStateStore } from "./lmdb-state-store.ts";
import { throwIfFull } from "./probe-room.ts";
import { COLUMN_PREFIX_BYTES, checkedValue, storedKey, storedRange } from "./stored-record.ts";

const VALUES_PER_PAGE = 512;
const META_PAGES = 2;

/**
 * Reads LMDB. S16: no cursor outlives a call, so no read transaction outlives a
 * turn of the event loop. While one is open, LMDB can't reuse any page, and its file grows.
 */
export class LmdbDatabase implements Database {
  readonly engine = "lmdb";
  readonly freesRoomOnOpen = false;
  readonly keepsSnapshots = false;
  readonly handle: string;
  readonly #environment: Environment;
  readonly #directory: DataDirectory;
  readonly #lock: DirectoryLock | undefined;
  #isClosed = false;

  constructor(environment: Environment, directory: DataDirectory, lock?: DirectoryLock) {
    this.handle = directory.database;
    this.#environment = environment;
    this.#directory = directory;
    this.#lock = lock;
  }

  get(column: ColumnName, key: Uint8Array): Uint8Array | undefined {
    const stored = storedKey(column, key);
    if (stored.length > STORED_KEY_BYTES_MAX) return undefined;
    const value = this.#read((environment) => environment.getBinary(stored));
    return value === undefined ? undefined : this.#checked(stored, value);
  }

  iterate(column: ColumnName, from: Uint8Array, to: Uint8Array, pageBytes: number): RowIterator {
    let start = from;
    let last: Row | undefined;
    return {
      next: (count) => {
        if (last !== undefined) start = keyAfter(last.key);
        const rows: Row[] = [];
        let bytes = 0;
        const range = storedRange(column, start, to, count);
        this.#read((environment) => {
          for (const { key, value } of environment.getRange(range)) {
            const offset = key.byteOffset + COLUMN_PREFIX_BYTES;
            rows.push({
              key: new Uint8Array(key.buffer, offset, key.length - COLUMN_PREFIX_BYTES),
              value: this.#checked(key, value),
            });
            bytes += key.length + value.length;
            if (bytes > pageBytes) break;
          }
        });
        last = rows.at(-1);
        return rows;
      },
      seek(key) {
        start = key;
        last = undefined;
      },
      close: () => undefined,
    };
  }

  tally(column: ColumnName, from: Uint8Array, to: Uint8Array, limit: number): Tally {
    const range = storedRange(column, from, to, limit);
    const [full] = this.#read((environment) => [
      ...environment.getKeys({ ...range, offset: limit - 1, limit: 1 }),
    ]);
    const keys = full ? [full] : this.#read((environment) => [...environment.getKeys(range)]);
    return { count: full ? limit : keys.length, last: keys.at(-1)?.subarray(COLUMN_PREFIX_BYTES) };
  }

  readValues(
    column: ColumnName,
    from: Uint8Array,
    to: Uint8Array,
    pageBytes: number,
    page: (values: readonly Uint8Array[]) => boolean,
  ): void {
    const iterator = this.iterate(column, from, to, pageBytes);
    for (let more = true; more; ) {
      const values = iterator.next(VALUES_PER_PAGE).map(({ value }) => value);
      more = page(values) && values.length > 0;
    }
  }

  refresh(): void {
    this.#environment.resetReadTxn();
  }

  reusableBytes(): number {
    if (this.#isClosed) return 0;
    const stats = this.#environment.getStats();
    const used = META_PAGES + pagesOf(stats) + pagesOf(stats.free);
    return Math.max(0, stats.lastPageNumber + 1 - used) * PAGE_BYTES;
  }

  openState(
    journal: CountedJournal,
    generations: Generations,
    freeBytes: () => number,
  ): LmdbStateStore {
    return new LmdbStateStore(this, journal, generations, freeBytes);
  }

  async detach(): Promise<void> {
    const environment = this.#open();
    this.#isClosed = true;
    await environment.close();
  }

  async close(): Promise<void> {
    await this.detach();
    await this.#lock?.close();
  }

  #checked(key: Uint8Array, stored: Uint8Array): Uint8Array {
    const value = checkedValue(key, stored);
    if (value !== undefined) return value;
    throw damagedDatabase(this.#directory, "a record has a wrong checksum");
  }

  /**
   * N154: once a commit has failed at its meta page, LMDB refuses every read without saying why. A
   * reader can meet that before the writer thread has reported the cause, so it asks the disk itself.
   */
  #read<T>(read: (environment: Environment) => T): T {
    try {
      return read(this.#open());
    } catch (error) {
      if (error instanceof Error && error.message.includes("MDB_PANIC")) throwIfFull(this.handle);
      throw error;
    }
  }

  #open(): Environment {
    assert(!this.#isClosed, "the database is closed");
    return this.#environment;
  }
}

function pagesOf(tree: TreeStats): number {
  return tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages;
}
