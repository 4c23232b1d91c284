/** More rows than fit into memory, in one scratch file: a table to look them up, and a sort. */
import { appendFileSync, readSync } from "node:fs";
import { ByteReader, ByteWriter } from "@caucus/base";
import { type BackupState, compareBytes } from "@caucus/node";

type Row = ReturnType<BackupState["scan"]>[number];
type Range = Parameters<BackupState["scan"]>[0];

interface RankedRow extends Row {
  readonly rank: number;
}

interface Block {
  readonly firstKey: Uint8Array;
  readonly position: number;
  readonly bytes: number;
}

/** Memory holds the first key of each block, and one block of each run. */
const BLOCK_BYTES: number = 64 * 1_024;
const RUN_BYTES: number = 16 * 1_024 * 1_024;
/** About what a row takes in memory besides its bytes. */
const ROW_BYTES = 256;

/** An empty file that is open for reading and writing, and how much has been appended to it. */
export interface ScratchFile {
  readonly fd: number;
  bytes: number;
}

/** Rows in the order in which they were added. `get` and `scan` need that to be the order of their keys. */
export class Run implements BackupState {
  readonly #file: ScratchFile;
  readonly #blocks: Block[] = [];
  #pending: RankedRow[] = [];
  #pendingBytes = 0;
  /** The block that was read last. Most lookups are for the row after the one before. */
  #cached: { readonly at: number; readonly rows: readonly RankedRow[] } | undefined;

  constructor(file: ScratchFile) {
    this.#file = file;
  }

  add({ key, value }: Row, rank = 0): void {
    this.#pending.push({ key, value, rank });
    this.#pendingBytes += key.length + value.length + 16;
    if (this.#pendingBytes >= BLOCK_BYTES) this.flush();
  }

  /** Call it after the last `add`. */
  flush(): void {
    const [first] = this.#pending;
    if (first === undefined) return;
    const writer = new ByteWriter(this.#pendingBytes);
    for (const { key, rank, value } of this.#pending) {
      writer.varint(rank);
      writer.bytes(key);
      writer.bytes(value);
    }
    const bytes = writer.length;
    appendFileSync(this.#file.fd, writer.finish());
    this.#blocks.push({ firstKey: Uint8Array.from(first.key), position: this.#file.bytes, bytes });
    this.#file.bytes += bytes;
    [this.#pending, this.#pendingBytes] = [[], 0];
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const rows = this.#read(this.#blockOf(key));
    const row = rows[lastUpTo(rows, key, (each) => each.key)];
    return row !== undefined && compareBytes(row.key, key) === 0 ? row.value : undefined;
  }

  scan({ from, limit, to }: Range): readonly Row[] {
    const found: Row[] = [];
    for (const row of this.rows(this.#blockOf(from))) {
      if (found.length === limit || (to !== undefined && compareBytes(row.key, to) >= 0)) break;
      if (compareBytes(row.key, from) >= 0) found.push(row);
    }
    return found;
  }

  *rows(firstBlock = 0): Generator<RankedRow, undefined> {
    for (let at = firstBlock; at < this.#blocks.length; at++) yield* this.#read(at);
    return undefined;
  }

  #blockOf(key: Uint8Array): number {
    return lastUpTo(this.#blocks, key, ({ firstKey }) => firstKey);
  }

  #read(at: number): readonly RankedRow[] {
    if (this.#cached?.at === at) return this.#cached.rows;
    const { bytes = 0, position = 0 } = this.#blocks[at] ?? {};
    const block = new Uint8Array(bytes);
    if (readSync(this.#file.fd, block, 0, bytes, position) < bytes)
      throw new Error("the scratch file is shorter than what was written to it");
    const rows: RankedRow[] = [];
    for (const reader = new ByteReader(block); reader.remaining > 0; )
      rows.push({ rank: reader.varint(), key: reader.bytes(), value: reader.bytes() });
    this.#cached = { at, rows };
    return rows;
  }
}

/** The place of the last item whose key is not above `key`; 0 if there is none. */
function lastUpTo<Item>(
  items: readonly Item[],
  key: Uint8Array,
  keyOf: (item: Item) => Uint8Array,
): number {
  let [low, high] = [0, items.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (compareBytes(keyOf(items[middle] as Item), key) <= 0) low = middle;
    else high = middle;
  }
  return low;
}

/** A merge sort by rank. Rows of the same rank keep their order. */
export class RowSorter {
  readonly #file: ScratchFile;
  readonly #runBytes: number;
  readonly #runs: Run[] = [];
  #rows: RankedRow[] = [];
  #bytes = 0;

  constructor(file: ScratchFile, runBytes = RUN_BYTES) {
    this.#file = file;
    this.#runBytes = runBytes;
  }

  add({ key, value }: Row, rank: number): void {
    // Copies, because a view would keep a whole frame of the backup in memory.
    this.#rows.push({ key: new Uint8Array(key), value: new Uint8Array(value), rank });
    this.#bytes += key.length + value.length + ROW_BYTES;
    if (this.#bytes >= this.#runBytes) this.#spill();
  }

  sorted(): Iterable<Row> {
    this.#spill();
    return merged(this.#runs);
  }

  #spill(): void {
    const run = new Run(this.#file);
    for (const row of this.#rows.sort((a, b) => a.rank - b.rank)) run.add(row, row.rank);
    run.flush();
    this.#runs.push(run);
    [this.#rows, this.#bytes] = [[], 0];
  }
}

function* merged(runs: readonly Run[]): Generator<RankedRow, undefined> {
  if (runs.length === 1) return yield* (runs[0] as Run).rows();
  const half = runs.length >>> 1;
  const later = merged(runs.slice(half));
  let next = later.next().value;
  for (const row of merged(runs.slice(0, half))) {
    for (; next !== undefined && next.rank < row.rank; next = later.next().value) yield next;
    yield row;
  }
  if (next !== undefined) yield next;
  return yield* later;
}
