import { resolve } from "node:path";
import { type AnySchema, declared, type FlagsOf } from "@caucus/cli-base";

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

export const BACKUP_SCHEMA = {
  backupDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "no scheduled backups",
    appliesTo: "member",
    doc: "Saves backups here, preferably on another disk. Of the members that have this option, one makes each backup.",
  },
  backupEveryMs: {
    ...declared(
      { default: DAY_MS, min: 1_000, max: 366 * DAY_MS, unit: "ms" },
      "Time between two backups.",
    ),
    requires: ["backupDir"],
  },
  backupKeep: {
    ...declared(
      { default: 7, max: 10_000, unit: "files" },
      "How many backups of this cluster stay in the directory. Older ones are deleted once a new one is saved, except the last from before the cluster version rose, and the last for which --backup-command has succeeded.",
    ),
    requires: ["backupDir"],
  },
  backupCommand: {
    type: "text",
    placeholder: "COMMAND",
    defaultText: "none",
    appliesTo: "member",
    requires: ["backupDir"],
    doc: "Runs in /bin/sh after each scheduled backup, whose path is in $BACKUP_FILE, to encrypt or upload it. A failed command is retried each minute.",
  },
  backupCommandTimeoutMs: {
    ...declared(
      { default: 600_000, max: 3_600_000, unit: "ms" },
      "After this time, --backup-command and its children are killed.",
    ),
    requires: ["backupCommand"],
  },
} as const satisfies AnySchema;

export type BackupFlags = FlagsOf<typeof BACKUP_SCHEMA>;

export function backupSettings(flags: BackupFlags): BackupSettings | undefined {
  const { backupDir, backupEveryMs: everyMs, backupKeep: keep } = flags;
  const { backupCommand: script, backupCommandTimeoutMs: timeoutMs } = flags;
  if (backupDir === undefined) return undefined;
  const command = script === undefined ? undefined : { script, timeoutMs };
  return { directory: resolve(backupDir), everyMs, keep, command };
}
