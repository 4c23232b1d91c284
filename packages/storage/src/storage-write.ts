import { heldBytes, type StateChange, type StateRecord } from "@caucus/kv";
import type { Entry, HardState, LogIndex, SnapshotMeta, Term } from "@caucus/raft";
import type { LogPosition } from "./fence/fence.ts";

/** How a log write affects the fence. */
export interface FenceStep {
  /** The write removes the log entries after this position; undefined if it only appends. */
  readonly keep: LogPosition | undefined;
  /** The hard state and the end of the log once this write is durable. */
  readonly tip: {
    readonly term: Term;
    readonly vote: string | undefined;
    readonly lastIndex: LogIndex;
    readonly lastTerm: Term;
  };
  /** If true, the new fence must itself be fsynced before the write is reported as durable. */
  readonly hardStateChanged: boolean;
}

/** A LogBatch that LogTail has checked and completed. */
export interface LogWrite {
  readonly kind: "log";
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  /** Entries in [dropFrom, dropTo) are deleted before appending. Equal bounds delete none. */
  readonly dropFrom: LogIndex;
  readonly dropTo: LogIndex;
  /** The last compacted position after the write. */
  readonly compacted: LogPosition;
  /**
   * If set, the write switches to this sealed generation and restarts the log after `meta.index`.
   */
  readonly install: { readonly meta: SnapshotMeta; readonly generation: number } | undefined;
  readonly fence: FenceStep;
}

/**
 * One atomic write in a node's single write queue. `log` and `generation-seal` are synced; all
 * others become durable with the next synced write.
 */
export type StorageWrite =
  | LogWrite
  | { readonly kind: "compact"; readonly index: LogIndex; readonly term: Term }
  | {
      readonly kind: "state";
      readonly generation: number;
      readonly changes: readonly StateChange[];
      /** Stands for `changes`: those of a large write, as the writer of a database encodes them. */
      readonly encoded?: readonly Uint8Array[];
    }
  | {
      readonly kind: "generation-put";
      readonly generation: number;
      readonly records: readonly StateRecord[];
    }
  | { readonly kind: "generation-seal"; readonly generation: number }
  | { readonly kind: "generation-drop"; readonly generation: number };

/** Working on a part takes a few milliseconds. */
const PART_BYTES: number = 256 * 1024;

/** Cuts the changes of a large write into parts, and says how many `heldBytes` each has. */
export function* partsOf(
  all: Iterable<StateChange>,
): Generator<{ readonly changes: readonly StateChange[]; readonly bytes: number }> {
  let changes: StateChange[] = [];
  let bytes = 0;
  for (const change of all) {
    changes.push(change);
    bytes += heldBytes(change.key, change.value);
    if (bytes < PART_BYTES) continue;
    yield { changes, bytes };
    changes = [];
    bytes = 0;
  }
  if (changes.length > 0) yield { changes, bytes };
}

/** Whether a write needs its own fsync. */
export function isSynced(write: StorageWrite): boolean {
  return write.kind === "log" || write.kind === "generation-seal";
}

/**
 * The write queue of a storage. Each callback is called once per write, in the order of the writes
 * and never within `append`: `durable` when this write and all earlier ones are on disk, `written`
 * as soon as the database has the write, synced or not. Once a write has failed, it and all later
 * ones get the same error.
 */
export interface Journal {
  append(write: StorageWrite, durable: JournalCallback, written?: JournalCallback): void;
  /** Makes everything durable, then calls `done`. */
  flush(done: JournalCallback): void;
}

export type JournalCallback = (error?: Error) => void;
