import { areEqualBytes, END_TEXT } from "@caucus/base";
import { compareBytes, isDataKey, keyAfter, type StateRange, type StateRecord } from "@caucus/kv";
import { bytesToText } from "../bytes-text.ts";
import type { DatabaseReads, RowIterator, TextScan } from "../database/engine.ts";
import {
  GENERATION_PREFIX_BYTES,
  generationKey,
  pooledStateKey,
  STATE_FROM,
} from "../database/key-layout.ts";

const PAGE_BYTES: number = 128 * 1024;
/** A shorter scan would not repay a further iterator. */
const TEXT_ROWS_MIN = 32;

/** A scan with keys as text. It goes on at `from`. */
interface OpenTexts {
  readonly scan: TextScan;
  from: Uint8Array;
  readonly to: Uint8Array;
}

/**
 * Reads one generation at one point in time. The binding of RocksDB has no snapshots but iterators, so
 * one iterator makes all reads. It can't be told where a scan ends, and goes on to the next record. Long
 * scans of the current keys use a second iterator of the same point in time, which gives keys as text.
 */
export class SnapshotCursor {
  readonly #iterator: RowIterator;
  readonly #generation: number;
  /** The last range in which the iterator has found nothing. It may have passed many tombstones there. */
  #gap: { readonly from: Uint8Array; readonly to: Uint8Array | undefined } | undefined;
  /** A scan from this key needs no seek, because the last one has stopped just before it. */
  #position: Uint8Array | undefined;
  /** A page asks for the state's counters four times, and each seek searches all levels. */
  #lastGot: StateRecord | undefined;

  /** Undefined if the engine has no such scans, and once one has failed. */
  #openTexts: ReturnType<NonNullable<DatabaseReads["textScans"]>> | undefined;
  #texts: OpenTexts | undefined;

  constructor(database: DatabaseReads, generation: number) {
    this.#openTexts = database.textScans?.("state");
    // A new iterator seeks its first record at once. That is the pool's sentinel, before all tombstones.
    this.#iterator = database.iterate(
      "state",
      STATE_FROM,
      generationKey(generation + 1),
      PAGE_BYTES,
      true,
    );
    this.#generation = generation;
    // LMDB takes its snapshot at the first read.
    if (!database.keepsSnapshots) this.#iterator.next(1);
  }

  /** After a scan that has not reached its limit: the first key behind its range, as text. */
  get emptyUntil(): string {
    return this.#gap?.to === undefined ? END_TEXT : bytesToText(this.#gap.to);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    if (this.#lastGot === undefined || compareBytes(this.#lastGot.key, key) !== 0)
      [this.#lastGot] = this.scan({ from: key, to: keyAfter(key), limit: 1 });
    return this.#lastGot?.value;
  }

  scan({ from, limit, to }: StateRange): readonly StateRecord[] {
    const records: StateRecord[] = [];
    if (this.#isInGap(from, to)) return records;
    const isLong = limit >= TEXT_ROWS_MIN && to !== undefined && isDataKey(from);
    const ofTexts = isLong ? this.#scanTexts(from, to, limit) : undefined;
    if (ofTexts !== undefined) return ofTexts;
    if (this.#position === undefined || compareBytes(this.#position, from) !== 0)
      this.#iterator.seek(pooledStateKey(this.#generation, from));
    this.#position = undefined;
    const endAt = (next: Uint8Array | undefined): readonly StateRecord[] => {
      const last = records.at(-1);
      this.#gap = { from: last === undefined ? from : keyAfter(last.key), to: next };
      return records;
    };
    while (records.length < limit) {
      const rows = this.#iterator.next(limit - records.length);
      if (rows.length === 0) return endAt(undefined);
      for (const row of rows) {
        const key = row.key.subarray(GENERATION_PREFIX_BYTES);
        if (to !== undefined && compareBytes(key, to) >= 0) return endAt(key);
        records.push({ key, value: row.value });
      }
    }
    if (limit > 1) this.#position = keyAfter((records.at(-1) as StateRecord).key);
    return records;
  }

  close(): void {
    this.#iterator.close();
    this.#texts?.scan.close();
  }

  /** Undefined if the other iterator must read the range. Only the table of current keys is mostly text. */
  #scanTexts(from: Uint8Array, to: Uint8Array, limit: number): StateRecord[] | undefined {
    const texts = this.#textsAt(from, to);
    const records: StateRecord[] = [];
    while (records.length < limit) {
      const rows = texts?.scan.next(limit - records.length);
      if (texts === undefined || rows === undefined) {
        this.#openTexts = undefined;
        return undefined;
      }
      for (const { key, value } of rows)
        records.push({ key: key.subarray(GENERATION_PREFIX_BYTES), value });
      const last = records.at(-1);
      if (last !== undefined) texts.from = keyAfter(last.key);
      if (rows.length > 0) continue;
      this.#gap = { from: texts.from, to };
      break;
    }
    return records;
  }

  #textsAt(from: Uint8Array, to: Uint8Array): OpenTexts | undefined {
    if (this.#openTexts === undefined) return undefined;
    const last = this.#texts;
    if (last && areEqualBytes(last.from, from) && areEqualBytes(last.to, to)) return last;
    last?.scan.close();
    const stored = (key: Uint8Array): Uint8Array => pooledStateKey(this.#generation, key);
    const scan = this.#openTexts(stored(from), stored(to), PAGE_BYTES);
    this.#texts = scan && { scan, from, to };
    return this.#texts;
  }

  #isInGap(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const gap = this.#gap;
    if (gap === undefined || compareBytes(from, gap.from) < 0) return false;
    return gap.to === undefined || (to !== undefined && compareBytes(to, gap.to) <= 0);
  }
}
