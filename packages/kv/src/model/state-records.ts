/** The records of the state other than the users' keys. `wire/state-codec.ts` encodes them. */

import type { ConsulSession } from "./consul-command.ts";
import type { OpenDeletion } from "./deletion.ts";

/** The last log entry whose effects are in the state. Both numbers are 0 in an empty state. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
}

/** The latest applied configuration. This package does not interpret its bytes. */
export interface StoredConfiguration {
  /** Index of the entry that set the configuration; 0 if there is none. */
  readonly index: number;
  readonly data: Uint8Array;
}

/** Values that nearly every command reads and writes, kept in one record. */
export interface StateCounters {
  /** Determines what commands and records mean (see state-level.ts). */
  readonly level: number;
  /**
   * Revision of the last command that changed a key. An empty state is at 1; below state level 3, it
   * is at 0, and a few other commands make revisions too.
   */
  readonly revision: number;
  /**
   * The replicated time in ms, which decides when sessions expire. It never goes back, and its
   * origin is arbitrary: at level 1, it is the latest wall-clock time of any leader; from level 2
   * on, leaders count up from there.
   */
  readonly elapsedMs: number;
  /**
   * The date that the voters' clocks agree on, in ms since the epoch. 0 at level 1, and until a
   * leader knows those clocks.
   */
  readonly dateMs: number;
  /** Number of open sessions, including expired ones that have not been removed yet. */
  readonly sessions: number;
  /** No session expires before this replicated time; 0 if there are no sessions. */
  readonly sweepAtMs: number;
  /** Number of nodes that set-node commands recorded. */
  readonly nodes: number;
  /** The last session id that was given out. Below state level 3: 0. */
  readonly lastSession: number;
  readonly history: HistoryCounters;
  readonly leases: LeaseCounters;
  readonly auth: AuthCounters;
  /** Absent unless a deletion is open. */
  readonly deletion?: OpenDeletion;
}

/**
 * Returns the same as `{ ...before, ...changes }`. Every command does this several times, and V8
 * needs a microsecond to spread an object that itself came from a spread.
 */
export function changeCounters(
  before: StateCounters,
  changes: Partial<StateCounters>,
): StateCounters {
  const after = {
    level: changes.level ?? before.level,
    revision: changes.revision ?? before.revision,
    elapsedMs: changes.elapsedMs ?? before.elapsedMs,
    dateMs: changes.dateMs ?? before.dateMs,
    sessions: changes.sessions ?? before.sessions,
    sweepAtMs: changes.sweepAtMs ?? before.sweepAtMs,
    nodes: changes.nodes ?? before.nodes,
    lastSession: changes.lastSession ?? before.lastSession,
    history: changes.history ?? before.history,
    leases: changes.leases ?? before.leases,
    auth: changes.auth ?? before.auth,
  };
  return before.deletion === undefined ? after : { ...after, deletion: before.deletion };
}

/** Below state level 5, there are no rights and no quotas. */
export interface AuthCounters {
  /** Rises with each change of a token, role or user. */
  readonly version: number;
  /** Number of tokens, roles and users. */
  readonly records: number;
  /** Whether entries without a principal are refused. */
  readonly isRequired: boolean;
  readonly hasQuotas: boolean;
}

export const NO_AUTH: AuthCounters = {
  version: 0,
  records: 0,
  isRequired: false,
  hasQuotas: false,
};

/** Below state level 3, there are no leases. */
export interface LeaseCounters {
  /** Number of leases that have not ended. */
  readonly count: number;
  /** Number of the last grant. */
  readonly lastGrant: number;
}

export const NO_LEASES: LeaseCounters = { count: 0, lastGrant: 0 };

/** What the state knows about its history. Without one, below state level 3, all are 0. */
export interface HistoryCounters {
  /**
   * The revision given to the latest compaction: the oldest one that can be read. 0 if everything is
   * still there.
   */
  readonly compactedRevision: number;
  /**
   * Records that only compacted revisions needed are removed in small steps, in the order of their
   * events. These are the revision and part of the next events to look at.
   */
  readonly sweptRevision: number;
  readonly sweptPart: number;
  /** Number of revisions whose events are stored. */
  readonly revisions: number;
  /** Size of the events and of all replaced records. */
  readonly bytes: number;
}

export const NO_HISTORY: HistoryCounters = {
  compactedRevision: 0,
  sweptRevision: 0,
  sweptPart: 0,
  revisions: 0,
  bytes: 0,
};

export interface LeaseRecord {
  readonly ttlMs: number;
  /**
   * How long a leader that takes over now waits before it ends the lease. It equals `ttlMs`, unless
   * a leader has recorded that part of the time has passed.
   */
  readonly remainingMs: number;
  /** Number of the grant. It is unique, unlike the id, which can be granted again. */
  readonly grant: number;
  /** Number of attached keys. */
  readonly keys: number;
  /** Their total size. It is counted from state level 7 on, so it is too low if keys are older. */
  readonly keyBytes: number;
  /**
   * Since state level 5: the attached key, if it is short and has had no other beside it. Most leases
   * have one key, and a scan for it would cost as much as the rest of their end.
   */
  readonly onlyKey: Uint8Array | undefined;
  /** The user that was granted the lease. Empty if it had no credential. */
  readonly owner: string;
  /** The roles of the JWTs with which its owner has used it. Its locks last while these allow them. */
  readonly jwtRoles: readonly string[];
  /**
   * K55, since state level 9: a put has made the lease for its key, and nobody has used it otherwise.
   * It ends when that key leaves it.
   */
  readonly isDisposable?: boolean;
  /** Since state level 10. Such a lease counts among the sessions, and not in `LeaseCounters.count`. */
  readonly consulSession?: ConsulSession;
}

/** The counters of an empty state. */
export const NO_COUNTERS: StateCounters = {
  level: 1,
  revision: 0,
  elapsedMs: 0,
  dateMs: 0,
  sessions: 0,
  sweepAtMs: 0,
  nodes: 0,
  lastSession: 0,
  history: NO_HISTORY,
  leases: NO_LEASES,
  auth: NO_AUTH,
};

/** The policy for automatic membership. It is replicated, so every leader follows the same one. */
export interface MembershipPolicy {
  /**
   * Whether to admit nodes that found the cluster by gossip, and to replace members that have
   * been dead for a long time.
   */
  readonly automatic: boolean;
  /** Labels of nodes that autopilot leaves alone, in ascending order and without duplicates. */
  readonly paused: readonly number[];
}

/** The newest state level that each member knows, by member key, in the order of the reports. */
export type LevelReports = ReadonlyMap<string, number>;

/** One row of the session table (Raft thesis §6.3). */
export interface SessionRecord {
  /** Replicated time of the latest request. */
  readonly lastUsedMs: number;
  /** Results below this sequence have been dropped, and no write below it is executed any more. */
  readonly lowestUnanswered: number;
  /** Time in the session's row of the expiry index. Below state level 3: 0. */
  readonly expiryRowMs: number;
  readonly answers: ReadonlyMap<number, SessionAnswer>;
  /** The user that opened the session. Empty if it had no credential. */
  readonly owner: string;
}

/** A write that a session has executed. */
export interface SessionAnswer {
  /**
   * Identifies the content of the request (see `fingerprint`). 0 if it is not known, as below state
   * level 3.
   */
  readonly request: number;
  /** The encoded result. Empty if it was too large to keep. */
  readonly result: Uint8Array;
}

/** The claims to one lock, named by their leases. A free lock has no such record. */
export interface QueueRecord {
  /** The holder. */
  readonly first: bigint;
  readonly last: bigint;
  readonly length: number;
}

/** The place of one claim in the queue of its lock. */
export interface PlaceRecord {
  readonly token: number;
  /** The leases of its neighbours; 0 at the ends of the queue. */
  readonly previous: bigint;
  readonly next: bigint;
  /** How often `acquire-lock` has asked for the claim. */
  readonly attempt: number;
  /** Whether a command has answered that the claim holds the lock. */
  readonly isConfirmed: boolean;
}

/**
 * What the cluster knows about its backups. It is replicated, so that all members report the same,
 * and only one of them makes the backup that is due. Dates are in ms since the epoch; 0 means never.
 */
export interface BackupStatus {
  /** Rises by one with each change. */
  readonly version: number;
  /** The interval of the member that made the last attempt; 0 if none has a schedule. */
  readonly everyMs: number;
  /** When the last scheduled backup began, and the label of the node that made it. */
  readonly attemptedAtMs: number;
  readonly attemptedBy: number;
  /** When the last good one began. `label`, `file`, `revision` and `bytes` describe it. */
  readonly succeededAtMs: number;
  readonly label: number;
  readonly file: string;
  readonly revision: number;
  readonly bytes: number;
  /** When a scheduled backup was last read back from its disk, and was intact. */
  readonly verifiedAtMs: number;
  /** When the last backup began that was sent to a client up to its end. */
  readonly downloadedAtMs: number;
  readonly failedAtMs: number;
  readonly failures: number;
  /** Why the last failure happened; empty if a backup has succeeded since. */
  readonly error: string;
}

/**
 * Replaces the status if `status.version` is the next one; `count` of the result says whether it
 * was. Since state level 6.
 */
export interface SetBackupStatus {
  readonly kind: "set-backup-status";
  readonly status: BackupStatus;
}

/** Maximum length of `file` and `error`, in UTF-16 code units. */
export const BACKUP_TEXT_LENGTH_MAX = 1_024;

export const NO_BACKUPS: BackupStatus = {
  version: 0,
  everyMs: 0,
  attemptedAtMs: 0,
  attemptedBy: 0,
  succeededAtMs: 0,
  label: 0,
  file: "",
  revision: 0,
  bytes: 0,
  verifiedAtMs: 0,
  downloadedAtMs: 0,
  failedAtMs: 0,
  failures: 0,
  error: "",
};
