import { BACKUPS_KEY } from "../../model/key-layout.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import {
  BACKUP_TEXT_LENGTH_MAX,
  type BackupStatus,
  NO_BACKUPS,
  type SetBackupStatus,
} from "../../model/state-records.ts";
import type { PointReader } from "../../model/state-store.ts";
import { BACKUP_STATUS, BACKUPS_RECORD } from "../../wire/state-codec.ts";
import { TO_BE_MEMBER } from "../auth/required-permission.ts";
import { type CommandFamily, done } from "../command-type.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";

/** @throws DecodeError if the record is damaged */
export function readBackupStatus(reader: PointReader): BackupStatus {
  const bytes = reader.get(BACKUPS_KEY);
  return bytes === undefined ? NO_BACKUPS : BACKUPS_RECORD.decode(bytes);
}

export const BACKUP_COMMANDS: CommandFamily<SetBackupStatus> = {
  "set-backup-status": {
    number: 34,
    level: STATE_LEVEL.backupStatus,
    fields: { status: BACKUP_STATUS },
    problem: ({ status }) => firstOf(Object.entries(status).map(fieldProblem)),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute(state, counters, { status }) {
      // Another change may have come first.
      if (status.version !== readBackupStatus(state).version + 1) return done(counters, 0);
      state.put(BACKUPS_KEY, BACKUPS_RECORD.encode(status));
      return done(counters, 1);
    },
  },
};

function fieldProblem([field, value]: [string, number | string]): string | undefined {
  if (typeof value === "number") return numberProblem(field, value, 0);
  if (value.length <= BACKUP_TEXT_LENGTH_MAX) return undefined;
  return `${field} must have at most ${BACKUP_TEXT_LENGTH_MAX} characters, not ${value.length}`;
}
