/** What clients can do with keys. */

import type {
  Command,
  ExecutedResult,
  KeyEntry,
  KeyRange,
  KeyRecord,
  LockReading,
  Quota,
  RetentionPolicy,
  StateReader,
  TransactResult,
  Txn,
} from "@caucus/kv";
import type { LogIndex, Term } from "@caucus/raft";
import type { FormOf, PageEncoding } from "../runtime/page-format.ts";
import type { Readers, ReadTask } from "../runtime/readers.ts";
import type { ConsulReads } from "./consul-reads.ts";
import type { KeyWatch, WatchRequest, WatchSink } from "./key-watch.ts";
import type { ReadOptions, WriteOptions } from "./request-options.ts";

export interface ListOptions extends ReadOptions {
  /** Default false. If true, all values are empty, and large ones are not even read. */
  readonly keysOnly?: boolean;
  /** See {@link KeyValues.openView}. */
  readonly view?: ListView | undefined;
  /** The page is returned as `encoded`, without `entries`. */
  readonly encoding?: PageEncoding | undefined;
  /** The page ends before it has more bytes than this, or than `LIST_BYTES_MAX`, but has one record. */
  readonly bytesMax?: number | undefined;
  /** If the first record exceeds `bytesMax`, the page is empty instead. */
  readonly isStrict?: boolean | undefined;
  /** `small`: the page is short, and read at once. `large`: it may end sooner while no reader thread runs. */
  readonly pageSize?: "small" | "large" | undefined;
  /** A page that has fewer keys, and is not the last one, is not wanted: an empty one is returned. */
  readonly keysMin?: number | undefined;
}

/**
 * What a key has, and the revision of the state in which that was read. The bytes of all records that a
 * node returns are borrowed from its caches: copy them before you change them.
 */
export interface KeyReading {
  readonly record: KeyRecord | undefined;
  readonly revision: number;
}

export interface KeyListing {
  readonly entries: readonly KeyEntry[];
  /** Where the next page begins; undefined if this is the last one. */
  readonly next: Uint8Array | undefined;
  /** Set if the key `next` did not exist at the revision, so that this may be the last page. */
  readonly isNextDead?: true;
  /** What the record `next` would add to a page; 0 if that is not known. */
  readonly nextBytes?: number | undefined;
  /** What the `encoding` has made of so many keys, and bytes of keys and values. */
  readonly encoded?: Readonly<{ keys: number; bytes?: number; page: unknown }> | undefined;
  /** Pass it to the request for the next page to get the whole list of one moment. */
  readonly revision: number;
}

export interface CountOptions extends ReadOptions {
  /** The node first forgets what it remembers of the keys. */
  readonly isAnew?: boolean;
}

export interface KeyCount {
  readonly count: number;
  /** The latest one when the count began. */
  readonly revision: number;
}

/** How much of the history there is. */
export interface HistoryStatus {
  /** The oldest revision that can be read. */
  readonly oldestRevision: number;
  /** Number of revisions that are stored. Some may wait for their removal. */
  readonly revisions: number;
  /** Size of what is stored only for the history: events and replaced records. */
  readonly bytes: number;
}

export interface HistoryReading extends HistoryStatus {
  /** The latest revision. */
  readonly revision: number;
  /** The one in force. */
  readonly policy: RetentionPolicy;
  /** Whether nobody has chosen a policy. */
  readonly isDefault?: boolean;
  /** Whether the default has fallen back to an hour, because disks are small. */
  readonly isFallback?: boolean;
}

export interface TransactOptions extends WriteOptions, Pick<ReadOptions, "consistency"> {
  /** @internal If the transaction is served as a read, its ranges are `RowResult`s. It is asked anew in each attempt. */
  readonly formOf?: FormOf;
}

export interface WriteResult {
  readonly result: ExecutedResult;
  /** Log index of the command. */
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * The API for clients. Methods that fail reject with CaucusError; for writes, the error has an
 * `outcome`.
 */
export interface KeyValues {
  write(command: Command, options?: WriteOptions): Promise<WriteResult>;
  /**
   * Executes a transaction. One that only reads is a read of one moment with `consistency`, and makes
   * no log entry, unless it belongs to a session or names a lock.
   */
  transact(command: Txn, options?: TransactOptions): Promise<TransactResult>;
  get(key: Uint8Array, options?: ReadOptions): Promise<KeyReading>;
  /** The first records of the range: at most `limit` (1 to 1,000) and 4 MiB. */
  list(range: KeyRange, limit: number, options?: ListOptions): Promise<KeyListing>;
  /** It can take many turns, and ends with its request. No view keeps its revision from being compacted. */
  count(range: KeyRange, options?: CountOptions): Promise<KeyCount>;
  /**
   * With the view, lists of the range can read the revision of the first one, even once that is
   * compacted. From then on, they fail with `unavailable` after 30 s without a list, or after an
   * hour. Close the view afterwards. Fails with `overloaded` if 1,024 are open.
   */
  openView(range: KeyRange): Promise<ListView>;
  /** Who holds a lock, and how many wait for it. */
  getLock(lock: Uint8Array, options?: Omit<ReadOptions, "revision">): Promise<LockReading>;
  /** Which revisions can be read, and what the retention policy is. */
  history(options?: Omit<ReadOptions, "revision">): Promise<HistoryReading>;
  /** Like `history`, once the revision of the options has all of its events. So it waits for an open deletion. */
  completeHistory(options?: ReadOptions): Promise<HistoryReading>;
  /** The quotas of all prefixes, and how much of them is taken. */
  quotas(options?: Omit<ReadOptions, "revision">): Promise<readonly Quota[]>;
  /**
   * Tells `sink` of all changes in a range, from what this node has applied. Throws CaucusError
   * `invalid_argument`, `overloaded` if too many watches are open, or `unavailable`.
   */
  watch(request: WatchRequest, sink: WatchSink): KeyWatch;
  /** Runs a read of many steps behind the read barrier. */
  runTask<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    options: TaskOptions,
  ): Promise<Result>;
  readonly consul: ConsulReads;
}

export interface TaskOptions extends Omit<ReadOptions, "revision"> {
  /** The keys that the result tells of, which the caller must be allowed to read. */
  readonly range: KeyRange | undefined;
}

/** Lists that name one view can all read the revision of the first one. */
export interface ListView {
  /** @throws CaucusError `unavailable` if the reader was too slow after a compaction */
  read<Result>(revision: number, query: (state: StateReader) => Result): Result;
  /** Those of the node. */
  readonly readers?: Readers | undefined;
  close(): void;
}
