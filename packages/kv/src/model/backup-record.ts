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
  ...{ version: 0, everyMs: 0, attemptedAtMs: 0, attemptedBy: 0 },
  ...{ succeededAtMs: 0, label: 0, file: "", revision: 0, bytes: 0 },
  ...{ verifiedAtMs: 0, downloadedAtMs: 0, failedAtMs: 0, failures: 0, error: "" },
};
