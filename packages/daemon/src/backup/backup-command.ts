import { once } from "node:events";
import { access } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Logger } from "@caucus/base";
import { withoutOwnVariables } from "@caucus/cli-base";
import { SHELL, signalJob, spawnWatched } from "@caucus/cli-base/process";
import type { BackupCommand } from "../options/backup-schema.ts";

/** So much of the end of the command's output is logged. */
const OUTPUT_BYTES_MAX = 2_000;
/** A daemon that the command has started may keep its output open for ever. */
const OUTPUT_WAIT_MS = 1_000;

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
  const { program, watchdog } = spawnWatched([SHELL, "-c", script], environment, [
    "ignore",
    "pipe",
    "pipe",
  ]);
  const pipes = [program.stdout, program.stderr];
  let output = Buffer.alloc(0);
  for (const pipe of pipes) {
    pipe?.on("data", (bytes: Buffer) => {
      output = Buffer.concat([output, bytes.subarray(-OUTPUT_BYTES_MAX)]).subarray(
        -OUTPUT_BYTES_MAX,
      );
    });
  }
  const closed = new Promise((resolve) => program.once("close", resolve));
  const timer = new AbortController();
  const failure = await Promise.race([
    sleep(timeoutMs, `was killed after --backup-command-timeout-ms ${timeoutMs}`, timer),
    once(program, "exit", { signal }).then(
      ([code, name]) => (code === 0 ? undefined : `ended with ${name ?? `code ${code}`}`),
      (error: Error) => `could not run: ${error.message}`,
    ),
  ]);
  timer.abort();
  if (program.pid !== undefined) signalJob(program.pid, "SIGKILL");
  watchdog?.kill("SIGKILL");
  await Promise.race([closed, sleep(OUTPUT_WAIT_MS, undefined, { ref: false })]);
  for (const pipe of pipes) pipe?.destroy();
  signal.throwIfAborted();
  const fields = { file, output: output.toString() };
  if (failure !== undefined) {
    logger.error(`--backup-command ${failure}`, fields);
    throw new Error(`--backup-command ${failure}; the log of that node has its output`);
  }
  logger.info("--backup-command has succeeded", fields);
  await access(file).catch(() => {
    throw new Error("--backup-command must leave $BACKUP_FILE in place, for it is read back later");
  });
}
