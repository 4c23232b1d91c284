import { compareBytes, keyAfter, type StateRange, type StateRecord } from "@caucus/kv";
import { bytesToText } from "../bytes-text.ts";
import type { DatabaseReads, RowIterator } from "../database/engine.ts";
import {
  GENERATION_PREFIX_BYTES,
  generationKey,
  pooledStateKey,
  STATE_FROM,
} from "../database/key-layout.ts";
import { END_TEXT } from "../database/scans/sparse-ranges.ts";

const PAGE_BYTES: number = 128 * 1024;

/**
 * Reads one generation at one point in time. The binding of RocksDB has no snapshots but iterators, so
 * one iterator makes all reads. It can't be told where a scan ends, and goes on to the next record.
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

  constructor(database: DatabaseReads, generation: number) {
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
  }

  #isInGap(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const gap = this.#gap;
    if (gap === undefined || compareBytes(from, gap.from) < 0) return false;
    return gap.to === undefined || (to !== undefined && compareBytes(to, gap.to) <= 0);
  }
}
