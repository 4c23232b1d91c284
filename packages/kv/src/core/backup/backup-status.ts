import {
  BACKUP_TEXT_LENGTH_MAX,
  type BackupStatus,
  NO_BACKUPS,
} from "../../model/backup-record.ts";
import { BACKUPS_KEY } from "../../model/key-layout.ts";
import type { PointReader } from "../../model/state-store.ts";
import { decodeBackupStatus, encodeBackupStatus } from "../../wire/backup-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { numberProblem } from "../validate-fields.ts";

/** @throws DecodeError if the record is damaged */
export function readBackupStatus(reader: PointReader): BackupStatus {
  const bytes = reader.get(BACKUPS_KEY);
  return bytes === undefined ? NO_BACKUPS : decodeBackupStatus(bytes);
}

/** Returns false if another change came first. */
export function setBackupStatus(state: PendingState, status: BackupStatus): boolean {
  const isNext = status.version === readBackupStatus(state).version + 1;
  if (isNext) state.put(BACKUPS_KEY, encodeBackupStatus(status));
  return isNext;
}

export function backupStatusProblem(status: BackupStatus): string | undefined {
  return Object.entries(status)
    .map(([field, value]: [string, number | string]) => {
      if (typeof value === "number") return numberProblem(field, value, 0);
      if (value.length <= BACKUP_TEXT_LENGTH_MAX) return undefined;
      return `${field} must have at most ${BACKUP_TEXT_LENGTH_MAX} characters, not ${value.length}`;
    })
    .find((problem) => problem !== undefined);
}
