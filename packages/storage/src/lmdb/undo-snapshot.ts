import { assert } from "@caucus/base";
import {
  compareBytes,
  keyAfter,
  type StateChange,
  type StateRange,
  type StateReader,
  type StateRecord,
  type StateSnapshot,
  type StateStore,
} from "@caucus/kv";

/** The first byte of an undo record. The key had the value that follows. */
const HAD_VALUE = 0;
/** The key did not exist. */
const ABSENT = 1;
/** The key did not exist, nor did any up to the key that follows; if none follows, up to the end. */
const ABSENT_UNTIL = 2;

/** The share of new keys that get ABSENT_UNTIL, so that a reader need not step over them all. */
const SHORTCUT_SHARE: number = 1 / 64;
/** Small, because each value may have a megabyte. */
const PAGE_RECORDS = 16;

const NOTHING = new Uint8Array(0);

export interface UndoSources {
  /** The current state. */
  readonly state: StateReader;
  /** An empty store that belongs to this snapshot. */
  readonly undo: StateReader & Pick<StateStore, "write">;
  /** Throws if the state is no longer the one of which the snapshot was taken. */
  check(): void;
  /** Called once, when the undo records are no longer needed. */
  release(): void;
}

interface Page {
  readonly records: StateRecord[];
  /** Where the next page begins. Undefined at the end. */
  readonly next: Uint8Array | undefined;
}

/**
 * A snapshot that holds no transaction. Before a key is changed for the first time, its old value
 * is saved as an undo record. The snapshot is the current state with these records laid over it.
 */
export class UndoSnapshot implements StateSnapshot {
  readonly #sources: UndoSources;
  #page: Page = { records: [], next: NOTHING };
  #undoBytes = 0;
  #failure: Error | undefined;
  #isClosed = false;

  constructor(sources: UndoSources) {
    this.#sources = sources;
  }

  get undoBytes(): number {
    return this.#undoBytes;
  }

  /** Saves what `changes` are about to replace. Returns false if that takes more than `bytesMax`. */
  preserve(changes: Iterable<StateChange>, bytesMax: number): boolean {
    const { state, undo } = this.#sources;
    const records: StateRecord[] = [];
    let bytes = 0;
    for (const { key, value: changed } of changes) {
      if (undo.get(key) !== undefined) continue;
      const old = state.get(key);
      if (old === undefined && changed === undefined) continue;
      const value = old === undefined ? this.#absence(key) : undoRecord(HAD_VALUE, old);
      bytes += key.length + value.length;
      if (bytes > bytesMax) return false;
      records.push({ key, value });
    }
    if (records.length > 0) undo.write(records);
    this.#undoBytes += bytes;
    return true;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#check();
    const saved = this.#sources.undo.get(key);
    if (saved === undefined) return this.#sources.state.get(key);
    return saved[0] === HAD_VALUE ? saved.subarray(1) : undefined;
  }

  scan({ from, limit, to }: StateRange): readonly StateRecord[] {
    this.#check();
    const isInRange = (key: Uint8Array): boolean => to === undefined || compareBytes(key, to) < 0;
    const records: StateRecord[] = [];
    let next: Uint8Array | undefined = from;
    while (next !== undefined && isInRange(next) && records.length < limit) {
      const page = this.#read(next, PAGE_RECORDS);
      records.push(...page.records.filter(({ key }) => isInRange(key)));
      next = page.next;
    }
    return records.slice(0, limit);
  }

  next(bytesMax: number): readonly StateRecord[] {
    this.#check();
    const records: StateRecord[] = [];
    for (let bytes = 0; ; ) {
      this.#page = this.#filled(this.#page, PAGE_RECORDS);
      const [record] = this.#page.records;
      if (record === undefined) return records;
      bytes += record.key.length + record.value.length;
      if (bytes > bytesMax && records.length > 0) return records;
      records.push(record);
      this.#page.records.shift();
    }
  }

  /** Ends the snapshot against the will of its reader, whose next call throws `error`. */
  fail(error: Error): void {
    this.#failure = error;
    this.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#sources.release();
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
    assert(!this.#isClosed, "the snapshot is closed");
    this.#sources.check();
  }

  #absence(key: Uint8Array): Uint8Array {
    // By chance, because every n-th new key could always be of the same kind.
    if (Math.random() >= SHORTCUT_SHARE) return undoRecord(ABSENT, NOTHING);
    const [following] = this.#filled({ records: [], next: key }, PAGE_RECORDS / 4).records;
    return undoRecord(ABSENT_UNTIL, following?.key ?? NOTHING);
  }

  /** Reads on until a page has a record, or is the last one. */
  #filled(first: Page, limit: number): Page {
    let page = first;
    while (page.records.length === 0 && page.next !== undefined)
      page = this.#read(page.next, limit);
    return page;
  }

  #read(from: Uint8Array, limit: number): Page {
    const current = this.#sources.state.scan({ from, to: undefined, limit });
    const to = endOfFull(current, limit);
    const saved = this.#sources.undo.scan({ from, to, limit });
    const records: StateRecord[] = [];
    let at = 0;
    for (const { key, value } of saved) {
      for (let record = current[at]; record !== undefined; record = current[++at]) {
        const order = compareBytes(record.key, key);
        if (order > 0) break;
        if (order < 0) records.push(record);
      }
      const rest = value.subarray(1);
      if (value[0] === HAD_VALUE) records.push({ key, value: rest });
      if (value[0] === ABSENT_UNTIL) return { records, next: rest.length > 0 ? rest : undefined };
    }
    const next = endOfFull(saved, limit);
    if (next !== undefined) return { records, next };
    return { records: records.concat(current.slice(at)), next: to };
  }
}

/** Where a scan goes on if it has reached its limit. */
function endOfFull(records: readonly StateRecord[], limit: number): Uint8Array | undefined {
  const last = records[limit - 1];
  return last === undefined ? undefined : keyAfter(last.key);
}

function undoRecord(kind: number, rest: Uint8Array): Uint8Array {
  const record = new Uint8Array(1 + rest.length);
  record[0] = kind;
  record.set(rest, 1);
  return record;
}
