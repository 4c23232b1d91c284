import { resolve } from "node:path";
import { CaucusError } from "@caucus/base";
import { declared, type OptionSchema } from "../framework/command/option-schema.ts";

/** The flags of `caucus node` for scheduled backups. */
export interface BackupFlags {
  readonly backupDir: string | undefined;
  readonly backupEveryMs: number;
  readonly backupKeep: number;
}

export interface BackupSettings {
  readonly directory: string;
  readonly everyMs: number;
  readonly keep: number;
}

const DAY_MS = 86_400_000;
const KEEP = 7;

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
    "How many backups of this cluster stay in the directory. Older ones are deleted after a good one.",
  ),
};

/** Throws CaucusError `invalid_argument`. */
export function backupSettings(flags: BackupFlags): BackupSettings | undefined {
  const { backupDir, backupEveryMs: everyMs, backupKeep: keep } = flags;
  if (backupDir !== undefined) return { directory: resolve(backupDir), everyMs, keep };
  if (everyMs === DAY_MS && keep === KEEP) return undefined;
  throw new CaucusError(
    "invalid_argument",
    "--backup-every-ms and --backup-keep need --backup-dir",
  );
}
