import type { Steps } from "@caucus/base";
import type { KeyRange } from "./key-range.ts";

/** One change of the state: a value, or undefined for a deletion. */
export interface StateChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** `latin1(key)`, if it is at hand. Maps need the key as text, and it is hashed only once. */
  readonly text?: string;
}

/** Changes, at most one for each key. Iterating gives them in any order. */
export interface ChangeSet extends Iterable<StateChange> {
  readonly size: number;
  /** `text` is as in {@link StateChange}. */
  get(key: Uint8Array, text?: string): StateChange | undefined;
  /** Returns those of the range in order. Nothing may be added while they are read. */
  between(range: KeyRange): Generator<StateChange, undefined>;
  /** Some ranges in which every key of the state below has a change. */
  readonly covered?: readonly KeyRange[];
}

/** One key of the state and its value. */
export interface StateRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Bounds of a scan, in unsigned byte order of the keys. */
export interface StateRange {
  /** Inclusive. */
  readonly from: Uint8Array;
  /** Exclusive; undefined scans to the end. */
  readonly to: Uint8Array | undefined;
  /** Maximum number of records. */
  readonly limit: number;
}

/** Reads the latest applied state, whether or not it is on disk yet. */
export interface StateReader {
  /** `text` is as in {@link StateChange}. */
  get(key: Uint8Array, text?: string): Uint8Array | undefined;
  /** Like `get` for each key. Only a store that is faster this way has it. */
  getMany?(
    keys: readonly Uint8Array[],
    texts: readonly string[],
  ): readonly (Uint8Array | undefined)[];
  scan(range: StateRange): readonly StateRecord[];
  /** Counts what `scan` would return. Undefined if the store has no faster way for this range. */
  tally?(range: StateRange): Tally | undefined;
  /** All values of a range, without keys. Undefined beyond `bytesMax`, or if `scan` would be as fast. */
  scanValues?(range: KeyRange, bytesMax: number): readonly Uint8Array[] | undefined;
  /** Only a reader that guards against an open deletion has it: the same state, without the guard. */
  readonly unguarded?: StateReader;
}

/** How many records a scan finds, and the key of the last one. */
export interface Tally {
  readonly count: number;
  readonly last: Uint8Array | undefined;
}

/**
 * The ordered byte map that holds the replicated state: data, sessions, applied index and
 * configuration. They share one map so that writes are atomic and snapshots are consistent. There
 * is only one writer. Reads see every `write` that has returned.
 */
export interface StateStore extends StateReader {
  /** Queues one atomic write after all earlier ones. The next synced batch makes it durable. */
  write(changes: readonly StateChange[]): void;
  /**
   * Like `write`, but may wait a moment with queuing it, to make one write of many. Until then, no
   * synced batch makes it durable. It counts in `durableWrites` like a `write`.
   */
  writeBehind?(changes: readonly StateChange[]): void;
  /** Begins to make all writes durable. A store that has `writeBehind` has this too. */
  flush?(): void;
  /**
   * Does the work of a large `write` in steps, which count {@link heldBytes} and change nothing that
   * can be seen. Returns the function that makes the write, and takes next to no time. Nothing else may
   * be written in between, and the write may not be made while `isBackedUp`. The store keeps `changes`.
   */
  prepare?(changes: ChangeSet): Steps<() => void>;
  /**
   * Whether so much is waiting for the disk that `write` should not be called for now. Only a store
   * that queues its writes has it.
   */
  isBackedUp?(): boolean;
  /** Returns how many of the `write` calls since opening are durable. */
  durableWrites(): number;
  /**
   * Returns a consistent view of the state. It may lag behind `get`, but has
   * everything that is durable. Those that are taken a moment later have all that was written before.
   */
  snapshot(): StateSnapshot;
  /** Starts a new generation of the state, separate from the current one. */
  beginInstall(): StateInstall;
}

/**
 * A frozen view of the state, in key order. A store that can no longer keep it makes all reads throw
 * `unavailable`. `get` and `scan` don't change where `next` continues.
 */
export interface StateSnapshot extends StateReader {
  /**
   * Returns the next records in key order: at most `bytesMax` bytes of keys and values, but at
   * least one record. Returns an empty list at the end.
   */
  next(bytesMax: number): readonly StateRecord[];
  close(): void;
}

/**
 * A new generation of the state under construction. It is invisible until storage switches to it.
 */
export interface StateInstall {
  /** Adds records in key order. Calls `done` when it can accept the next batch. */
  put(records: readonly StateRecord[], done: (error?: Error) => void): void;
  /**
   * Calls `done` when all records are on disk. A batch of the log store can then switch to them.
   */
  seal(done: (error?: Error) => void): void;
  discard(): void;
}

/** About what the objects around one record take on the heap. */
const RECORD_OVERHEAD_BYTES = 256;

/** Estimates the memory that a record or a change takes while it is held. */
export function heldBytes(key: Uint8Array, value: Uint8Array | undefined): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}

/** Reads single records by key, like a StateReader, a StateSnapshot or a PendingState. */
export type PointReader = Pick<StateReader, "get">;
