import { END_TEXT } from "@caucus/base";
import type { StateRange, StateReader, StateRecord, Tally } from "@caucus/kv";
import { bytesToText, textToBytes } from "../../bytes-text.ts";
import { type Piece, SLOW_MS, type SparseRange, SparseRanges } from "./sparse-ranges.ts";

/** A record and a byte explain this much time of a scan, which is several times the usual. */
const RECORD_MS = 0.01;
const BYTE_MS = 0.000_005;
/** A busy system pauses a thread for tens of milliseconds. */
const REPEATED_MS_MAX = 50;

/** Reads the state the plain way, past every deleted key. */
export type PlainReader = Required<Pick<StateReader, "getMany" | "scan" | "tally">> & {
  /** For a reader whose scans go on beyond their range: the first key that the last one has met there. */
  readonly emptyUntil?: () => string;
};

/**
 * S19: scans that pass the deleted keys of a range only once. RocksDB does not tell how many tombstones
 * a scan has passed, so its duration decides what is remembered. No result depends on that.
 */
export class StateScans {
  readonly #plain: PlainReader;
  readonly #nowMs: () => number;
  readonly #sparse = new SparseRanges();
  /** While a write is being prepared, a scan would learn that its new keys don't exist. */
  #isExpecting: boolean = false;

  constructor(plain: PlainReader, nowMs: () => number = () => performance.now()) {
    this.#plain = plain;
    this.#nowMs = nowMs;
  }

  scan(range: StateRange): readonly StateRecord[] {
    let records: readonly StateRecord[] = [];
    this.#eachPiece(range, (piece, part) => {
      const found = this.#read(piece, part);
      records = records.length === 0 ? found : records.concat(found);
      return found.length;
    });
    return records;
  }

  /** Undefined also after a slow count, so that the caller's scan finds the sparse range. */
  tally(range: StateRange): Tally | undefined {
    let sum: Tally | undefined = { count: 0, last: undefined };
    this.#eachPiece(range, (piece, part) => {
      const found = this.#count(piece, part);
      sum = sum && found && { count: sum.count + found.count, last: found.last ?? sum.last };
      return found?.count ?? part.limit;
    });
    return sum;
  }

  /** Call this for each change of a plain write. */
  written(key: string, exists: boolean): void {
    this.#isExpecting = false;
    this.#sparse.update(key, exists);
  }

  /** Call this for each key that a prepared write will put, and `emptied` once it is made. */
  expect(key: string): void {
    this.#isExpecting = true;
    this.#sparse.update(key, true);
  }

  shrink(): void {
    this.#sparse.shrink();
  }

  emptied(ranges: readonly SparseRange[]): void {
    this.#isExpecting = false;
    for (const range of ranges) this.#sparse.add(range);
  }

  /** `visit` returns how many records it has found. */
  #eachPiece(range: StateRange, visit: (piece: Piece, part: StateRange) => number): void {
    const end = range.to === undefined ? END_TEXT : bytesToText(range.to);
    let { from, limit } = range;
    for (let start = bytesToText(from); start < end && limit > 0; ) {
      const piece = this.#sparse.firstPiece(start, end, limit);
      const to = piece.to === end ? range.to : textToBytes(piece.to);
      limit -= visit(piece, { from, to, limit });
      start = piece.to;
      from = to ?? from;
    }
  }

  #count(piece: Piece, part: StateRange): Tally | undefined {
    if (piece.keys !== undefined) {
      const records = this.#readEach(piece.keys);
      return { count: records.length, last: records.at(-1)?.key };
    }
    const { costMs, result } = this.#timed(
      () => this.#plain.tally(part),
      (found) => (found?.count ?? 0) * RECORD_MS,
    );
    return costMs < SLOW_MS ? result : undefined;
  }

  #read(piece: Piece, part: StateRange): readonly StateRecord[] {
    if (piece.keys !== undefined) return this.#readEach(piece.keys);
    if (this.#isExpecting) return this.#plain.scan(part);
    const { costMs, result: records } = this.#timed(() => this.#plain.scan(part), usualMsOf);
    if (costMs < SLOW_MS) return records;
    const keys = records.map(({ key }) => bytesToText(key));
    const isWhole = keys.length < part.limit;
    const to = isWhole ? (this.#plain.emptyUntil?.() ?? piece.to) : `${keys.at(-1)}\0`;
    this.#sparse.add({ from: piece.from, to, keys, costMs });
    return records;
  }

  /** A cold cache, the garbage collector or another process slows one read, but tombstones slow the next one too. */
  #timed<Result>(
    read: () => Result,
    usualMs: (result: Result) => number,
  ): { readonly costMs: number; readonly result: Result } {
    for (let isRepeated = false; ; isRepeated = true) {
      const beganMs = this.#nowMs();
      const result = read();
      const costMs = this.#nowMs() - beganMs - usualMs(result);
      if (isRepeated || costMs < SLOW_MS || costMs > REPEATED_MS_MAX) return { costMs, result };
    }
  }

  #readEach(texts: readonly string[]): readonly StateRecord[] {
    const [keys, records]: [Uint8Array[], StateRecord[]] = [[], []];
    for (const text of texts) keys.push(textToBytes(text));
    this.#plain.getMany(keys, texts).forEach((value, at) => {
      if (value !== undefined) records.push({ key: keys[at] as Uint8Array, value });
      else if (!this.#isExpecting) this.#sparse.update(texts[at] as string, false);
    });
    return records;
  }
}

function usualMsOf(records: readonly StateRecord[]): number {
  let bytes = 0;
  for (const { value } of records) bytes += value.length;
  return records.length * RECORD_MS + bytes * BYTE_MS;
}
