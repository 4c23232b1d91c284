import { access } from "node:fs/promises";
import type { Logger } from "@caucus/base";
import { withoutOwnVariables } from "@caucus/cli-base";
import { SHELL } from "@caucus/cli-base/process";
import type { BackupCommand } from "../options/backup-schema.ts";
import { runWatched, type WatchedRun } from "../watched-run.ts";

/** So much of the end of the command's output is logged. */
const OUTPUT_BYTES_MAX = 2_000;

/**
 * N262: runs the operator's command on a backup, and rejects unless it succeeds. Its output may hold
 * credentials, so that goes only to the log: the error is replicated, and shown to clients.
 */
export async function runBackupCommand(
  { script, timeoutMs }: BackupCommand,
  file: string,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const environment = { ...withoutOwnVariables(process.env), BACKUP_FILE: file };
  const limits = { timeoutMs, outputBytesMax: OUTPUT_BYTES_MAX, signal };
  const { end, output } = await runWatched([SHELL, "-c", script], environment, limits);
  signal.throwIfAborted();
  const fields = { file, output: output.toString() };
  const failure = failureOf(end, timeoutMs);
  if (failure !== undefined) {
    logger.error(`--backup-command ${failure}`, fields);
    throw new Error(`--backup-command ${failure}; the log of that node has its output`);
  }
  logger.info("--backup-command has succeeded", fields);
  await access(file).catch(() => {
    throw new Error("--backup-command must leave $BACKUP_FILE in place, for it is read back later");
  });
}

function failureOf(end: WatchedRun["end"], timeoutMs: number): string | undefined {
  if (end.kind === "timeout") return `was killed after --backup-command-timeout-ms ${timeoutMs}`;
  if (end.kind === "error") return `could not run: ${end.error.message}`;
  return end.code === 0 ? undefined : `ended with ${end.signal ?? `code ${end.code}`}`;
}
