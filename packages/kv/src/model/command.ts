import type { AuthCommand } from "./auth-command.ts";
import type { ConsulCommand } from "./consul-command.ts";
import type { ContinueDeletion } from "./deletion.ts";
import type { LeaseCommand } from "./lease-command.ts";
import type { FencingToken, LockCommand } from "./lock-command.ts";
import type { RegistryCommand } from "./registry-command.ts";
import type { Principal } from "./rights.ts";
import type { SetBackupStatus } from "./state-records.ts";
import type { Comparison, Txn } from "./txn.ts";

/**
 * The commands that change the replicated state. A command raises the revision by at most one,
 * however many keys it changes. Keys have 1 to KEY_BYTES_MAX bytes, values up to VALUE_BYTES_MAX.
 */
export type Command =
  | Put
  | Delete
  | DeleteRange
  | Batch
  | LegacyTxn
  | Txn
  | GetAndSet
  | CompareAndSet
  | SetNode
  | OpenSession
  | CloseSession
  | SetMembershipPolicy
  | ReportStateLevel
  | RaiseStateLevel
  | Compact
  | SweepHistory
  | ContinueDeletion
  | SetRetention
  | SetBackupStatus
  | SetClientAddress
  | SetThrottle
  | SetPlacement
  | SetHandOver
  | LeaseCommand
  | LockCommand
  | AuthCommand
  | RegistryCommand
  | ConsulCommand
  | FencedCommand;

/**
 * Maximum length of a key that a command may write. The state stores keys in a form in which each
 * zero byte takes two bytes, so it counts twice.
 */
export const KEY_BYTES_MAX = 3_900;
/**
 * Maximum length of a key below state level 3. Such keys can still be read and deleted, and used as
 * the bounds of a range.
 */
export const OLD_KEY_BYTES_MAX = 4_096;
export const VALUE_BYTES_MAX: number = 1536 * 1024;
/** Maximum length of a value below state level 9. */
export const OLD_VALUE_BYTES_MAX: number = 1024 * 1024;
/**
 * Maximum number of operations in one batch or transaction, including both
 * branches and all conditions.
 */
export const OPERATIONS_MAX = 1024;
/**
 * Maximum size of the keys and values in one command, and of the previous values that it returns.
 */
export const COMMAND_BYTES_MAX: number = 4 * 1024 * 1024;
/** Maximum number of labels that set-node can record. */
export const NODES_MAX = 10_000;
/** State levels run from 1 to this number. */
export const STATE_LEVEL_MAX = 254;
/** Maximum length of a member key in a command, in bytes of UTF-8. */
export const MEMBER_KEY_BYTES_MAX = 64;
/** Maximum length of the address in a set-node command, in bytes of UTF-8. */
export const NODE_ADDRESS_BYTES_MAX = 1024;

export interface Put {
  readonly kind: "put";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface Delete {
  readonly kind: "delete";
  readonly key: Uint8Array;
}

/** Deletes all keys in [from, to). An undefined `to` means the end of the key space. */
export interface DeleteRange {
  readonly kind: "delete-range";
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** Runs the operations in order and atomically, as one revision. */
export interface Batch {
  readonly kind: "batch";
  readonly operations: readonly Operation[];
}

export type Operation = Put | Delete;

/** The transaction of the old `/txn`. The one behind `/api/txn` is {@link Txn}. */
export interface LegacyTxn {
  readonly kind: "transaction";
  /** If all conditions hold, or there are none, `then` runs. If not, `otherwise` runs. */
  readonly conditions: readonly Condition[];
  readonly then: readonly Operation[];
  readonly otherwise: readonly Operation[];
  /** Whether to return the previous records of the affected keys. */
  readonly returnPrevious: boolean;
}

/** Values are compared as unsigned bytes. For a missing key, only `not-equal` is true. */
export type Condition =
  | { readonly kind: "exists"; readonly key: Uint8Array }
  | { readonly kind: "not-exists"; readonly key: Uint8Array }
  | {
      readonly kind: Comparison;
      readonly key: Uint8Array;
      readonly value: Uint8Array;
    };

/** Sets a value and returns the previous record. */
export interface GetAndSet {
  readonly kind: "get-and-set";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Sets the value if the key's `version` equals `expectedVersion`; 0 means
 * that the key must not exist.
 */
export interface CompareAndSet {
  readonly kind: "compare-and-set";
  readonly key: Uint8Array;
  readonly expectedVersion: number;
  readonly value: Uint8Array;
}

/**
 * Records the address of a node under its label, before the node is a member
 * (`AddNode` in `raft-key-value`).
 */
export interface SetNode {
  readonly kind: "set-node";
  readonly label: number;
  readonly address: string;
}

/** Executes a command if the token holds the lock at that moment, and refuses it otherwise. */
export interface FencedCommand extends FencingToken {
  readonly kind: "fenced";
  /** Any command that may have a session, but not another fenced one. */
  readonly command: Command;
}

/** Opens a client session. The result has its id. */
export interface OpenSession {
  readonly kind: "open-session";
}

/** Closes a client session, and forgets its results. */
export interface CloseSession {
  readonly kind: "close-session";
  readonly session: number;
}

/** Where a member is, and whether it never votes. The empty text is no zone. */
export interface Placement {
  readonly zone: string;
  readonly isStandby: boolean;
}

export interface SetPlacement extends Placement {
  readonly kind: "set-placement";
  /** The member's key. */
  readonly member: string;
}

/** Sets whether a leader that limps hands over. */
export interface SetHandOver {
  readonly kind: "set-hand-over";
  readonly isOn: boolean;
}

/** Changes the policy for automatic membership. Labels are positive safe integers. */
export interface SetMembershipPolicy {
  readonly kind: "set-membership-policy";
  /** Whether automatic membership is on. Undefined keeps the current setting. */
  readonly automatic: boolean | undefined;
  /** Labels of nodes that autopilot must leave alone from now on; at most OPERATIONS_MAX. */
  readonly pause: readonly number[];
  /**
   * Labels of nodes that autopilot may act on again; at most OPERATIONS_MAX, and none from `pause`.
   */
  readonly readmit: readonly number[];
}

/**
 * Reports that `members` know state levels up to `level`, and replaces their earlier reports. This
 * command and RaiseStateLevel are proposed at every level, so their bytes and effects must never
 * change.
 */
export interface ReportStateLevel {
  readonly kind: "report-state-level";
  readonly level: number;
  /** Keys of the members that know the level; 1 to OPERATIONS_MAX. */
  readonly members: readonly string[];
}

/** Raises the state to `level`, provided that all members have reported that they know it. */
export interface RaiseStateLevel {
  readonly kind: "raise-state-level";
  readonly level: number;
  /** Keys of all members of the configuration at this entry; 1 to OPERATIONS_MAX. */
  readonly members: readonly string[];
}

/**
 * Makes all revisions before `revision` unreadable. Refused if `revision` is not above that of the
 * last compaction, or has not been made yet.
 */
export interface Compact {
  readonly kind: "compact";
  readonly revision: number;
}

/**
 * Removes the next records that no readable revision needs, a bounded number. The leader proposes
 * this until nothing is left to remove.
 */
export interface SweepHistory {
  readonly kind: "sweep-history";
}

/** Changes the {@link RetentionPolicy}. Fields that are undefined keep their value. */
export interface SetRetention {
  readonly kind: "set-retention";
  readonly revisionsMax: number | undefined;
  readonly ageMaxMs: number | undefined;
  readonly bytesMax: number | undefined;
}

/** How much history the leader keeps when it compacts. In each field, 0 means no limit. */
export interface RetentionPolicy {
  /** Maximum number of revisions. */
  readonly revisionsMax: number;
  /** Maximum age of a revision, in ms of replicated time. */
  readonly ageMaxMs: number;
  /** Maximum size of the events and replaced records, in bytes. */
  readonly bytesMax: number;
}

/**
 * Identifies a write of a client session, so that it is executed only once even if it is
 * retried (Raft thesis §6.3).
 */
export interface SessionTag {
  readonly session: number;
  /** Number of the write within its session. Starts at 1 and increases by one. */
  readonly sequence: number;
  /** The client has the results of all writes below this sequence, so they can be dropped. */
  readonly lowestUnanswered: number;
}

/**
 * The timestamps that the leader adds to each command it appends (see
 * replicated-time.ts). 0 means unknown.
 */
export interface LeaderStamps {
  /** The leader's wall-clock time, in ms since the epoch. Used only at state level 1. */
  readonly leaderTimeMs: number;
  /**
   * The replicated time, for measuring durations: its last value in the state, plus the time that
   * has passed since then on the leader's own clock.
   */
  readonly elapsedMs: number;
  /** The date, in ms since the epoch: never later than the median of the voters' wall clocks. */
  readonly dateMs: number;
  /** K150: a deletion may raise the state's `spentBytes` to this. Absent if space is plentiful. */
  readonly copyingBytesMax?: number | undefined;
  /** K151: the same for a deletion that compacts. Present only while puts are refused. */
  readonly compactingBytesMax?: number | undefined;
}

/** The content of a command's log entry. Missing timestamps are 0. */
export interface CommandEnvelope extends Partial<LeaderStamps> {
  readonly principal?: Principal | undefined;
  readonly session: SessionTag | undefined;
  readonly command: Command;
}

/** Records where the member with this key serves the etcd API. An empty address removes the record. */
export interface SetClientAddress {
  readonly kind: "set-client-address";
  readonly member: string;
  readonly address: string;
}

/** Limits the calls of a user or an address at each member. A rate of 0 removes the limit. */
export interface SetThrottle {
  readonly kind: "set-throttle";
  readonly caller: string;
  readonly callsPerSecond: number;
}
