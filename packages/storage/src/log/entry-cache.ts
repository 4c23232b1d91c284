import { allowanceOf, assert } from "@caucus/base";
import type { Entry, LogIndex } from "@caucus/raft";

/** The objects of an entry and of its array. */
const OBJECT_BYTES = 200;

/**
 * Keeps the most recent log entries in memory: all that the database does not have yet, and as many
 * older ones as fit into `bytesMax`. Sending entries to followers that keep up then needs no reads
 * from the database.
 */
export class EntryCache {
  readonly #bytesMax: number | undefined;
  /** Entries with consecutive indexes; those before `#head` have been dropped. */
  #entries: (Entry | undefined)[] = [];
  #head = 0;
  #bytes = 0;
  #nextIndex: LogIndex;
  /**
   * The writes that the database does not have yet. Their numbers distinguish an entry from its
   * replacement at the same index.
   */
  #unwritten: { readonly first: LogIndex; readonly write: number }[] = [];

  /** By default, it keeps to its allowance. */
  constructor(nextIndex: LogIndex, bytesMax?: number) {
    this.#nextIndex = nextIndex;
    this.#bytesMax = bytesMax;
  }

  /** The lowest cached index. If the cache is empty, the index of the next entry. */
  get first(): LogIndex {
    return this.#nextIndex - (this.#entries.length - this.#head);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns undefined for an index below `first`. */
  get(index: LogIndex): Entry | undefined {
    const { first } = this;
    return index < first ? undefined : this.#entries[this.#head + index - first];
  }

  /**
   * Adds the entries of write number `write`. If their first index is already in use, they replace
   * all entries from there on.
   */
  append(entries: readonly Entry[], write: number): void {
    const first = entries[0];
    if (first === undefined) return;
    this.#truncate(first.index);
    this.#unwritten.push({ first: first.index, write });
    for (const entry of entries) {
      this.#bytes += heldBytes(entry, this.#entries.at(-1));
      this.#entries.push(entry);
      this.#nextIndex += 1;
    }
  }

  /**
   * Call this once the database has all writes up to this number. Their
   * entries may then be evicted.
   */
  written(write: number): void {
    let done = 0;
    while ((this.#unwritten[done]?.write ?? Infinity) <= write) done += 1;
    this.#unwritten.splice(0, done);
    this.shrink();
  }

  shrink(): void {
    const bytesMax = this.#bytesMax ?? allowanceOf("logEntries");
    const keepFrom = this.#unwritten.reduce((low, { first }) => Math.min(low, first), Infinity);
    while (this.#bytes > bytesMax && this.first < Math.min(keepFrom, this.#nextIndex)) {
      this.#dropFirst();
    }
  }

  compactTo(index: LogIndex): void {
    while (this.first <= index && this.first < this.#nextIndex) this.#dropFirst();
  }

  /** Call this when a snapshot has replaced the whole log. The next entry has index `nextIndex`. */
  reset(nextIndex: LogIndex): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#nextIndex = nextIndex;
  }

  #truncate(from: LogIndex): void {
    assert(
      from <= this.#nextIndex,
      `entry ${from} can't be cached after entry ${this.#nextIndex - 1}`,
    );
    if (from <= this.first) {
      this.reset(from);
      return;
    }
    const kept = this.#head + from - this.first;
    for (let i = kept; i < this.#entries.length; i++) {
      this.#bytes -= heldBytes(this.#entries[i] as Entry, this.#entries[i - 1]);
    }
    this.#entries.length = kept;
    this.#nextIndex = from;
  }

  #dropFirst(): void {
    this.#bytes -= heldBytes(this.#entries[this.#head] as Entry, this.#entries[this.#head + 1]);
    this.#entries[this.#head] = undefined;
    this.#head += 1;
    // Shift the array only occasionally, so that each removal stays cheap.
    if (this.#head > 1024 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }
}

/** Entries are cut from larger buffers, which they keep alive. Neighbours in the same one pay for it once. */
function heldBytes({ data }: Entry, neighbour: Entry | undefined): number {
  return OBJECT_BYTES + (data.buffer === neighbour?.data.buffer ? 0 : data.buffer.byteLength);
}
