import { resolve } from "node:path";
import { CaucusError } from "@caucus/base";
import { declared, type OptionSchema } from "@caucus/cli-base/internal";

/** The flags of `caucus node` for scheduled backups. */
export interface BackupFlags {
  readonly backupDir: string | undefined;
  readonly backupEveryMs: number;
  readonly backupKeep: number;
  readonly backupCommand: string | undefined;
  readonly backupCommandTimeoutMs: number;
}

export interface BackupCommand {
  readonly script: string;
  readonly timeoutMs: number;
}

export interface BackupSettings {
  readonly directory: string;
  readonly everyMs: number;
  readonly keep: number;
  readonly command?: BackupCommand | undefined;
}

const DAY_MS = 86_400_000;
const KEEP = 7;
const COMMAND_TIMEOUT_MS = 600_000;

export const BACKUP_SCHEMA: OptionSchema<BackupFlags> = {
  backupDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "no scheduled backups",
    doc: "Saves backups here, preferably on another disk. Of the members that have this option, one makes each backup.",
  },
  backupEveryMs: declared(
    { default: DAY_MS, min: 1_000, max: 366 * DAY_MS, unit: "ms" },
    "Time between two backups.",
  ),
  backupKeep: declared(
    { default: KEEP, max: 10_000, unit: "files" },
    "How many backups of this cluster stay in the directory. Older ones are deleted once a new one is saved, except the last of the state level before, and the last for which --backup-command has succeeded.",
  ),
  backupCommand: {
    type: "text",
    placeholder: "COMMAND",
    defaultText: "none",
    doc: "Runs in /bin/sh after each scheduled backup, whose path is in $BACKUP_FILE, to encrypt or upload it. If it fails, the backups count as failing, but keep their files and their schedule, and it is repeated each minute.",
  },
  backupCommandTimeoutMs: declared(
    { default: COMMAND_TIMEOUT_MS, max: 3_600_000, unit: "ms" },
    "After this time, --backup-command and its children are killed.",
  ),
};

/** Throws CaucusError `invalid_argument`. */
export function backupSettings(flags: BackupFlags): BackupSettings | undefined {
  const { backupDir, backupEveryMs: everyMs, backupKeep: keep } = flags;
  const { backupCommand: script, backupCommandTimeoutMs: timeoutMs } = flags;
  if (script === undefined && timeoutMs !== COMMAND_TIMEOUT_MS)
    throw new CaucusError("invalid_argument", "--backup-command-timeout-ms needs --backup-command");
  const command = script === undefined ? undefined : { script, timeoutMs };
  if (backupDir !== undefined) return { directory: resolve(backupDir), everyMs, keep, command };
  if (everyMs === DAY_MS && keep === KEEP && command === undefined) return undefined;
  throw new CaucusError(
    "invalid_argument",
    "--backup-command, --backup-every-ms and --backup-keep need --backup-dir",
  );
}
