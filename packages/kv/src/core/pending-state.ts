import { latin1, type Steps } from "@caucus/base";
import { ChangeMap, keepsTally, scanThrough } from "../model/change-set.ts";
import { COUNTERS_KEY } from "../model/key-layout.ts";
import type { KeyRange } from "../model/key-range.ts";
import { PackedChanges } from "../model/packed-changes.ts";
import type { StateCounters } from "../model/state-records.ts";
import {
  type ChangeSet,
  heldBytes,
  type StateChange,
  type StateRange,
  type StateReader,
  type StateRecord,
  type Tally,
} from "../model/state-store.ts";
import { THRESHOLDS } from "../model/thresholds.ts";
import { countersIn, countersRecord } from "../wire/state-codec.ts";
import type { SpaceMeter } from "./space/space-meter.ts";

/** What the entry that is being applied allows a large range. `session` is 0 without one. */
export interface AllowedSlicing {
  readonly keysMax: number;
  readonly mustCount: boolean;
  /** What a deletion that begins takes of the stamped disk space; 0 without a stamp. */
  readonly reservedBytes: number;
  readonly session: number;
  readonly sequence: number;
}

/** Is told of each read, and may throw. */
export interface ReadGuard {
  got(key: Uint8Array, value: Uint8Array | undefined): void;
  scans(range: KeyRange): void;
}

/**
 * Collects changes on top of a reader. Reads see them at once, and the store receives them in a
 * single write. Call `clear` after each StateStore.write.
 */
export class PendingState implements StateReader {
  /** K150: counts the keys that are deleted here, and in copies of this state. */
  meter: SpaceMeter | undefined;
  /** K170: who has asked for the command that is being applied; empty if nobody is named. */
  user: string;
  /** K190: undefined unless the command that is being applied may be sliced. */
  slicing: AllowedSlicing | undefined;
  /** K191. Copies of this state need none, because they read through it. */
  guard: ReadGuard | undefined;
  readonly #base: StateReader;
  #changes: ChangeMap | PackedChanges = new ChangeMap();
  /** What the reader has for the keys of every `prefetch`. */
  #prefetched: Map<string, Uint8Array | undefined> | undefined;
  /**
   * Nearly every command reads and changes the counters, so they are encoded only when somebody
   * needs their bytes.
   */
  #counters: StateCounters | undefined;
  #hasNewCounters: boolean = false;
  #workBytes = 0;
  readonly #isHistoryAhead: boolean;

  /** `isHistoryAhead`: whether `historyAhead` gets the changes whenever they are packed (K139). */
  constructor(base: StateReader, isHistoryAhead = false) {
    this.#base = base;
    this.meter = base instanceof PendingState ? base.meter : undefined;
    this.user = base instanceof PendingState ? base.user : "";
    this.slicing = base instanceof PendingState ? base.slicing : undefined;
    this.#isHistoryAhead = base instanceof PendingState ? base.#isHistoryAhead : isHistoryAhead;
  }

  /** Throws DecodeError if the stored record is damaged or has a newer format. */
  get counters(): StateCounters {
    this.#counters ??= countersIn(this.get(COUNTERS_KEY));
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

  /** Whether the changes are so many that they are held as bytes. */
  get isPacked(): boolean {
    return this.#changes instanceof PackedChanges;
  }

  put(key: Uint8Array, value: Uint8Array, text?: string): void {
    this.#change(key, value, text);
  }

  delete(key: Uint8Array, text?: string): void {
    this.#change(key, undefined, text);
  }

  get(key: Uint8Array, text: string = latin1(key)): Uint8Array | undefined {
    const value = this.#get(key, text);
    this.guard?.got(key, value);
    this.#count(key, value);
    return value;
  }

  #get(key: Uint8Array, text: string): Uint8Array | undefined {
    if (this.#hasNewCounters && text === COUNTERS_TEXT) this.#encodeCounters();
    const change = this.#changes.get(key, text);
    if (change !== undefined) return change.value;
    return this.#prefetched?.has(text) ? this.#prefetched.get(text) : this.#base.get(key, text);
  }

  getMany(
    keys: readonly Uint8Array[],
    texts: readonly string[],
  ): readonly (Uint8Array | undefined)[] {
    if (this.#hasNewCounters && texts.includes(COUNTERS_TEXT)) this.#encodeCounters();
    const stored = this.#base.getMany?.(keys, texts);
    const values: (Uint8Array | undefined)[] = [];
    for (const key of keys) {
      const at = values.length;
      const change = this.#changes.get(key, texts[at]);
      if (change !== undefined) values.push(change.value);
      else values.push(stored === undefined ? this.#base.get(key, texts[at]) : stored[at]);
      this.guard?.got(key, values[at]);
      this.#count(key, values[at]);
    }
    return values;
  }

  /**
   * Reads keys together that are about to be read one by one. It changes no result. Among packed
   * changes, only the latest of them are kept.
   */
  prefetch<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array | undefined): void {
    if (this.#base.getMany === undefined) return;
    const { keys, texts } = namedKeys(items, keyOf);
    if (keys.length === 0) return;
    const values = this.#base.getMany(keys, texts);
    const prefetched = (this.isPacked ? undefined : this.#prefetched) ?? new Map();
    for (let at = 0; at < texts.length; at++) prefetched.set(texts[at] as string, values[at]);
    this.#prefetched = prefetched;
  }

  scan(range: StateRange): readonly StateRecord[] {
    this.guard?.scans(range);
    if (this.changeSet().size === 0) return this.#scanBase(range);
    return scanThrough(this.#pass(range), (part) => this.#scanBase(part), range);
  }

  tally(range: StateRange): Tally | undefined {
    this.guard?.scans(range);
    const found = this.#base.tally?.(range);
    const has = (key: Uint8Array): boolean => this.#base.get(key) !== undefined;
    if (found === undefined || !keepsTally(this.changeSet(), range, found, has)) return undefined;
    this.#workBytes += found.count * heldBytes(range.from, undefined);
    return found;
  }

  /** Returns the changes for one StateStore.write, with at most one per key. */
  changes(): readonly StateChange[] {
    const changes = this.changeSet();
    return changes instanceof ChangeMap ? changes.toArray() : [...changes];
  }

  /** The same without an object for each. After `clear`, they stay as they are. */
  changeSet(): ChangeSet {
    this.#encodeCounters();
    return this.#changes;
  }

  /**
   * K117: a command that may change a great many keys calls this after each of them. From some
   * thousand changes on, they take little more memory than their bytes.
   */
  pack(): void {
    if (this.isPacked || this.#changes.size < THRESHOLDS.packedChangesMin) return;
    const packed = new PackedChanges();
    for (const change of this.#changes) packed.set(change);
    this.#changes = packed;
  }

  /** Whether `historyAhead` will copy this record from the store, if its key is deleted now. */
  copiesLater(key: Uint8Array): boolean {
    return this.#isHistoryAhead && this.isPacked && this.#isUnchanged(key);
  }

  #isUnchanged(key: Uint8Array): boolean {
    if (this.#changes.size > 0 && this.#changes.get(key) !== undefined) return false;
    return !(this.#base instanceof PendingState) || this.#base.#isUnchanged(key);
  }

  /** Notes that a scan of the range has come to its end, and each key has been changed. */
  cover(range: KeyRange): void {
    if (this.#changes instanceof PackedChanges) this.#changes.covered.push(range);
  }

  /** Makes the changes of a copy, which nobody uses afterwards. */
  *takeOver(copy: PendingState): Steps<void> {
    copy.#encodeCounters();
    const [older, newer] = [this.#changes, copy.#changes];
    // The fewer changes join the others.
    const isAdopted = older.size === 0 || (copy.isPacked && newer.size > older.size);
    if (isAdopted) {
      this.#changes = newer;
      this.#workBytes += copy.#workBytes;
    } else if (copy.isPacked) this.pack();
    for (const change of isAdopted ? older : newer) {
      if (!isAdopted || newer.get(change.key) === undefined) this.#add(change);
      yield TAKEN_OVER_WORK;
    }
  }

  /** Forgets the changes, and all that was read. Call this once the reader has the changes. */
  clear(): void {
    this.#changes = new ChangeMap();
    this.slicing = undefined;
    this.#prefetched = undefined;
    this.#counters = undefined;
    this.#hasNewCounters = false;
    this.#workBytes = 0;
  }

  *#pass(range: KeyRange): Generator<StateChange, undefined> {
    for (const change of this.#changes.between(range)) {
      this.#count(change.key, change.value);
      yield change;
    }
    return undefined;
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
    this.#change(COUNTERS_KEY, countersRecord(this.counters), COUNTERS_TEXT);
  }

  #change(key: Uint8Array, value: Uint8Array | undefined, text: string | undefined): void {
    this.#add(this.isPacked ? { key, value } : { key, value, text: text ?? latin1(key) });
  }

  #add(change: StateChange): void {
    this.#count(change.key, change.value);
    this.#changes.set(change);
  }
}

/**
 * The arguments of `getMany`. No array on the way to the database comes from `map`. Once V8 has
 * optimized that, it makes arrays of another kind, and every function that receives them is compiled again.
 */
export function namedKeys<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => Uint8Array | undefined,
): { readonly keys: readonly Uint8Array[]; readonly texts: readonly string[] } {
  const keys: Uint8Array[] = [];
  const texts: string[] = [];
  for (const item of items) {
    const key = keyOf(item);
    if (key === undefined) continue;
    keys.push(key);
    texts.push(latin1(key));
  }
  return { keys, texts };
}

/** Reads the {@link namedKeys} of the items, in one call if the store has `getMany`. */
export function readEach<Item>(
  reader: StateReader,
  items: readonly Item[],
  keyOf: (item: Item) => Uint8Array | undefined,
): readonly (Uint8Array | undefined)[] {
  const { keys, texts } = namedKeys(items, keyOf);
  return reader.getMany?.(keys, texts) ?? keys.map((key, at) => reader.get(key, texts[at]));
}

/** Taking over a change copies none of its bytes. */
const TAKEN_OVER_WORK = 64;

const COUNTERS_TEXT: string = latin1(COUNTERS_KEY);
