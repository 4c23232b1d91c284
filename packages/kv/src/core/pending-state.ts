import { compareTexts, latin1, lowerBound, type Steps } from "@caucus/base";
import { COUNTERS_KEY } from "../model/key-layout.ts";
import { keyAfter } from "../model/key-range.ts";
import { NO_COUNTERS, type StateCounters } from "../model/state-records.ts";
import {
  heldBytes,
  type StateChange,
  type StateRange,
  type StateReader,
  type StateRecord,
} from "../model/state-store.ts";
import { decodeCounters, encodeCounters } from "../wire/state-codec.ts";

/**
 * Collects changes on top of a reader. Reads see them at once, and the store receives them in a
 * single write. Call `clear` after each StateStore.write.
 */
export class PendingState implements StateReader {
  readonly #base: StateReader;
  /**
   * The keys are the bytes of the state keys as Latin-1 text, which sorts in unsigned byte order.
   */
  #changes = new Map<string, StateChange>();
  /** The keys in order, without those in `#unordered`. Only scans need the order. */
  #ordered: string[] = [];
  #unordered: string[] = [];
  /** What the reader has for the keys of every `prefetch`. */
  #prefetched: Map<string, Uint8Array | undefined> | undefined;
  /**
   * Nearly every command reads and changes the counters, so they are encoded only when somebody
   * needs their bytes.
   */
  #counters: StateCounters | undefined;
  #hasNewCounters: boolean = false;
  #workBytes = 0;

  constructor(base: StateReader) {
    this.#base = base;
  }

  /** Throws DecodeError if the stored record is damaged or has a newer format. */
  get counters(): StateCounters {
    if (this.#counters === undefined) {
      const bytes = this.get(COUNTERS_KEY);
      this.#counters = bytes === undefined ? NO_COUNTERS : decodeCounters(bytes);
    }
    return this.#counters;
  }

  set counters(counters: StateCounters) {
    this.#counters = counters;
    this.#hasNewCounters = true;
  }

  /**
   * A measure of the time and memory that were spent since `clear`: {@link heldBytes} of all records
   * that were read or changed.
   */
  get workBytes(): number {
    return this.#workBytes;
  }

  put(key: Uint8Array, value: Uint8Array, text?: string): void {
    this.#change(key, value, text);
  }

  delete(key: Uint8Array, text?: string): void {
    this.#change(key, undefined, text);
  }

  get(key: Uint8Array, text: string = latin1(key)): Uint8Array | undefined {
    const value = this.#get(key, text);
    this.#count(key, value);
    return value;
  }

  #get(key: Uint8Array, text: string): Uint8Array | undefined {
    if (this.#hasNewCounters && text === COUNTERS_TEXT) this.#encodeCounters();
    const change = this.#changes.get(text);
    if (change !== undefined) return change.value;
    return this.#prefetched?.has(text) ? this.#prefetched.get(text) : this.#base.get(key, text);
  }

  /**
   * Reads keys together that are about to be read one by one. It changes no result.
   *
   * No array on the way to the database comes from `map`. Once V8 has optimized that, it makes arrays
   * of another kind, and every function that receives them is compiled again.
   */
  prefetch<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array | undefined): void {
    if (this.#base.getMany === undefined) return;
    const keys: Uint8Array[] = [];
    const texts: string[] = [];
    for (const item of items) {
      const key = keyOf(item);
      if (key === undefined) continue;
      keys.push(key);
      texts.push(latin1(key));
    }
    if (keys.length === 0) return;
    const values = this.#base.getMany(keys, texts);
    this.#prefetched ??= new Map();
    for (const [place, text] of texts.entries()) this.#prefetched.set(text, values[place]);
  }

  scan(range: StateRange): readonly StateRecord[] {
    this.#encodeCounters();
    const changed = this.#changedIn(range);
    if (changed.from === changed.to) return this.#scanBase(range);
    const records: StateRecord[] = [];
    let next = changed.from;
    /** Adds the changes before `end`, or all if there is none. */
    const addChanges = (end: string | undefined): void => {
      for (; next < changed.to; next++) {
        const text = this.#ordered[next] as string;
        if (records.length === range.limit || (end !== undefined && text >= end)) return;
        const { key, value } = this.#changes.get(text) as StateChange;
        this.#count(key, value);
        if (value !== undefined) records.push({ key, value });
      }
    };
    let { from } = range;
    let wanted = range.limit;
    while (records.length < range.limit) {
      const page = this.#scanBase({ from, to: range.to, limit: wanted });
      for (const record of page) {
        const text = latin1(record.key);
        addChanges(text);
        if (records.length === range.limit) return records;
        if (!this.#changes.has(text)) records.push(record);
      }
      const last = page.at(-1);
      if (last === undefined || page.length < wanted) break;
      from = keyAfter(last.key);
      // Changes may hide many more records.
      wanted = Math.min(2 * wanted, HIDDEN_PAGE_MAX);
    }
    addChanges(undefined);
    return records;
  }

  /** Returns the changes for one StateStore.write, with at most one per key. */
  changes(): readonly StateChange[] {
    this.#encodeCounters();
    return [...this.#changes.values()];
  }

  /** Makes the changes of a copy, which nobody uses afterwards. */
  *takeOver(copy: PendingState): Steps<void> {
    for (const change of copy.changes()) {
      this.#add(change, change.text as string);
      yield TAKEN_OVER_WORK;
    }
  }

  /** Forgets the changes, and all that was read. Call this once the reader has the changes. */
  clear(): void {
    // The tables that an old Map outgrows would keep the changes alive until a full garbage collection.
    this.#changes = new Map();
    this.#ordered = [];
    this.#unordered = [];
    this.#prefetched = undefined;
    this.#counters = undefined;
    this.#hasNewCounters = false;
    this.#workBytes = 0;
  }

  #scanBase(range: StateRange): readonly StateRecord[] {
    const records = this.#base.scan(range);
    for (const { key, value } of records) this.#count(key, value);
    return records;
  }

  #count(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#workBytes += heldBytes(key, value);
  }

  #encodeCounters(): void {
    if (!this.#hasNewCounters) return;
    this.#hasNewCounters = false;
    this.#change(COUNTERS_KEY, encodeCounters(this.counters));
  }

  #change(key: Uint8Array, value: Uint8Array | undefined, text: string = latin1(key)): void {
    this.#add({ key, value, text }, text);
  }

  #add(change: StateChange, text: string): void {
    this.#count(change.key, change.value);
    const { size } = this.#changes;
    if (this.#changes.set(text, change).size > size) this.#unordered.push(text);
  }

  /** Returns the positions in `#ordered` of the changed keys in the range: [from, to). */
  #changedIn({ from, to }: StateRange): { readonly from: number; readonly to: number } {
    this.#order();
    const start = lowerBound(this.#ordered, latin1(from));
    const end = to === undefined ? this.#ordered.length : lowerBound(this.#ordered, latin1(to));
    return { from: start, to: Math.max(start, end) };
  }

  #order(): void {
    const added = this.#unordered;
    this.#unordered = [];
    if (added.length * INSERTED_SHARE > this.#ordered.length) {
      this.#ordered = this.#ordered.concat(added).sort(compareTexts);
      return;
    }
    for (const text of added) this.#ordered.splice(lowerBound(this.#ordered, text), 0, text);
  }
}

/**
 * If fewer than one in this many keys are new, they are inserted one by one. If every command scans,
 * sorting would look at the keys of all earlier commands each time.
 */
const INSERTED_SHARE = 16;

/** Maximum number of records that a scan reads at once where changes hide records. */
const HIDDEN_PAGE_MAX = 256;

/** Taking over a change copies none of its bytes. */
const TAKEN_OVER_WORK = 64;

const COUNTERS_TEXT: string = latin1(COUNTERS_KEY);
