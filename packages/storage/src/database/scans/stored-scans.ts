import {
  compareBytes,
  type KeyRange,
  type StateRange,
  type StateRecord,
  type Tally,
} from "@caucus/kv";
import type { DatabaseReads, RowIterator } from "../engine.ts";
import { GENERATION_PREFIX_BYTES, generationKey, pooledStateKey } from "../key-layout.ts";

const PAGE_RECORDS = 128;
const PAGE_BYTES: number = 1024 * 1024;

interface OpenScan {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly iterator: RowIterator;
}

/**
 * Scans the state that the database has. Readers page and jump through a range, and an iterator costs
 * several times as much to make as to move. So the last one stays open until the running task ends.
 */
export class StoredScans {
  readonly #database: DatabaseReads;
  #open: OpenScan | undefined;
  #isReleaseDue: boolean = false;

  constructor(database: DatabaseReads) {
    this.#database = database;
  }

  scan(generation: number, { from, limit, to }: StateRange): readonly StateRecord[] {
    const records: StateRecord[] = [];
    if (limit <= 0 || (to !== undefined && compareBytes(from, to) >= 0)) return records;
    const iterator = this.#iteratorAt(pooledStateKey(generation, from), endOf(generation, to));
    while (records.length < limit) {
      const page = iterator.next(Math.min(limit - records.length, PAGE_RECORDS));
      if (page.length === 0) break;
      for (const { key, value } of page) {
        records.push({ key: key.subarray(GENERATION_PREFIX_BYTES), value });
      }
    }
    return records;
  }

  tally(generation: number, { from, limit, to }: StateRange): Tally | undefined {
    const start = pooledStateKey(generation, from);
    const stored = this.#database.tally?.("state", start, endOf(generation, to), limit);
    return stored && { count: stored.count, last: stored.last?.subarray(GENERATION_PREFIX_BYTES) };
  }

  values(
    generation: number,
    { from, to }: KeyRange,
    bytesMax: number,
  ): readonly Uint8Array[] | undefined {
    const values: Uint8Array[] = [];
    let bytes = 0;
    const [start, end] = [pooledStateKey(generation, from), endOf(generation, to)];
    this.#database.readValues("state", start, end, bytesMax, (page) => {
      for (const value of page) bytes += value.length;
      values.push(...page);
      return bytes <= bytesMax;
    });
    return bytes <= bytesMax ? values : undefined;
  }

  /** Call this when the database has a write that later scans must see. */
  release(): void {
    this.#open?.iterator.close();
    this.#open = undefined;
  }

  #iteratorAt(start: Uint8Array, end: Uint8Array): RowIterator {
    const open = this.#open;
    if (open && compareBytes(open.end, end) === 0 && compareBytes(open.start, start) <= 0) {
      open.iterator.seek(start);
      return open.iterator;
    }
    this.release();
    this.#open = {
      start,
      end,
      iterator: this.#database.iterate("state", start, end, PAGE_BYTES, true),
    };
    if (!this.#isReleaseDue) void Promise.resolve().then(this.#releaseWhenDue);
    this.#isReleaseDue = true;
    return this.#open.iterator;
  }

  readonly #releaseWhenDue = (): void => {
    this.#isReleaseDue = false;
    this.release();
  };
}

function endOf(generation: number, to: Uint8Array | undefined): Uint8Array {
  return to === undefined ? generationKey(generation + 1) : pooledStateKey(generation, to);
}
