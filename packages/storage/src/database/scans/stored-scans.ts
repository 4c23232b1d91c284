import {
  compareBytes,
  isDataKey,
  type KeyRange,
  type StateRange,
  type StateRecord,
} from "@caucus/kv";
import type { DatabaseReads, StoredTally, TextScan } from "../engine.ts";
import { GENERATION_PREFIX_BYTES, generationKey, pooledStateKey } from "../key-layout.ts";

const PAGE_RECORDS = 128;
const PAGE_BYTES: number = 1024 * 1024;
/** Keys as text halve the cost of a row, but making them into bytes costs about as much as one key. */
const TEXT_ROWS_MIN = 4;
/** After a key that is not UTF-8, so many scans don't try text, since a failed try costs half a scan. */
const SCANS_WITHOUT_TEXT = 64;

interface OpenScan {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly iterator: TextScan;
}

/**
 * Scans the state that the database has. Readers page and jump through a range, and an iterator costs
 * several times as much to make as to move. So the last one stays open until the running task ends.
 */
export class StoredScans {
  readonly #database: DatabaseReads;
  #open: OpenScan | undefined;
  #isReleaseDue: boolean = false;
  #scansWithoutText = 0;

  constructor(database: DatabaseReads) {
    this.#database = database;
  }

  scan(generation: number, range: StateRange): readonly StateRecord[] {
    const { from, limit, to } = range;
    const records: StateRecord[] = [];
    if (limit <= 0 || (to !== undefined && compareBytes(from, to) >= 0)) return records;
    // Only the table of current keys is mostly text.
    const isText = limit >= TEXT_ROWS_MIN && isDataKey(from) && --this.#scansWithoutText < 0;
    const iterator = this.#iteratorAt(
      pooledStateKey(generation, from),
      endOf(generation, to),
      isText,
    );
    while (records.length < limit) {
      const page = iterator.next(Math.min(limit - records.length, PAGE_RECORDS));
      if (page === undefined) {
        this.release();
        this.#scansWithoutText = SCANS_WITHOUT_TEXT;
        return this.scan(generation, range);
      }
      if (page.length === 0) break;
      for (const { key, value } of page) {
        records.push({ key: key.subarray(GENERATION_PREFIX_BYTES), value });
      }
    }
    return records;
  }

  tally(generation: number, { from, limit, to }: StateRange): Required<StoredTally> | undefined {
    const start = pooledStateKey(generation, from);
    const stored = this.#database.tally?.("state", start, endOf(generation, to), limit);
    const has = (key: Uint8Array): boolean =>
      stored?.has?.(pooledStateKey(generation, key)) === true;
    return (
      stored && { count: stored.count, last: stored.last?.subarray(GENERATION_PREFIX_BYTES), has }
    );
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

  #iteratorAt(start: Uint8Array, end: Uint8Array, isText: boolean): TextScan {
    const open = this.#open;
    if (open && compareBytes(open.end, end) === 0 && compareBytes(open.start, start) <= 0) {
      open.iterator.seek(start);
      return open.iterator;
    }
    this.release();
    const database = this.#database;
    const ofTexts = isText ? database.textScans?.("state")(start, end, PAGE_BYTES) : undefined;
    const iterator = ofTexts ?? database.iterate("state", start, end, PAGE_BYTES, true);
    this.#open = { start, end, iterator };
    if (!this.#isReleaseDue) void Promise.resolve().then(this.#releaseWhenDue);
    this.#isReleaseDue = true;
    return iterator;
  }

  readonly #releaseWhenDue = (): void => {
    this.#isReleaseDue = false;
    this.release();
  };
}

function endOf(generation: number, to: Uint8Array | undefined): Uint8Array {
  return to === undefined ? generationKey(generation + 1) : pooledStateKey(generation, to);
}
