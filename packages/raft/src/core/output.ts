import type { SnapshotMeta } from "./configuration.ts";
import type { Entry, HardState } from "./entry.ts";
import type { LogIndex, MemberKey } from "./identity.ts";
import type { Message } from "./message.ts";

/** One atomic write to the log store. Batches become durable in the order of `sequence`. */
export interface PersistBatch {
  /** Increases by one per batch. Pass it to `Raft.persisted` once the batch is durable. */
  readonly sequence: number;
  readonly hardState: HardState | undefined;
  /**
   * Entries to append, without gaps. If the first index is at or below the store's last index, the
   * store first truncates its log from there (a conflicting tail, Raft §5.3).
   */
  readonly entries: readonly Entry[];
  /** A received snapshot that replaces state and log. The new log starts after its `index`. */
  readonly snapshot: SnapshotMeta | undefined;
}

/** A confirmed read of this node. It is ready once the state machine has applied `index`. */
export interface ConfirmedRead {
  readonly number: number;
  readonly index: LogIndex;
}

/** What the driver must do now. The core holds back everything that has to wait for the disk. */
export interface Output {
  /** Send these at once, even while `persist` is still being written (thesis §10.2.1). */
  readonly messages: readonly Message[];
  readonly persist: PersistBatch | undefined;
  /**
   * Committed entries. Apply them in order, after passing `persist` to the store. The entries may
   * not be on the local disk yet. Their effects must not become durable before the entries do.
   * Those that you do not apply now must be given back with `Raft.postponeApply`.
   */
  readonly committed: readonly Entry[];
  readonly reads: readonly ConfirmedRead[];
  /**
   * Followers that need an entry that is already compacted. Send each one a snapshot,
   * then call `snapshotSent`.
   */
  readonly snapshotTargets: readonly MemberKey[];
}
