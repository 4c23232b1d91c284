/**
 * Gives `--backup-command` the backups for which it has not succeeded yet. Those are the files after the
 * last good one of the replicated status, so nothing else has to be remembered over a restart.
 */
import { createReadStream } from "node:fs";
import { readdir, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import { CaucusError, type Logger } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { type BackupStatus, readManifest, syncDirectory } from "@caucus/node";
import { backupName } from "./schedule-rules.ts";

export interface Sending {
  readonly directory: string;
  /** Oldest first, so that a command with one fixed destination leaves the newest there. */
  readonly names: readonly string[];
  /** When the attempt began that made the newest, and by whom. */
  readonly attempt: Pick<BackupStatus, "attemptedAtMs" | "attemptedBy">;
  /** Whether to go on after one failure, so that a bad file can't hold up all later ones. */
  readonly canSkip: boolean;
  readonly run: (file: string) => Promise<void>;
  /** Whether another member has begun a newer backup, which an older one must not follow. */
  readonly isSuperseded: () => boolean;
}

export interface SendOutcome {
  /** The change of the status. It describes the last file for which the command has succeeded. */
  readonly sent: Partial<BackupStatus>;
  /** The file at which the command has stopped, and why. */
  readonly failure?: string;
}

/** N262. Rejects if a file has gone, because repeating the command can't help then. */
export async function sendBackups(sending: Sending): Promise<SendOutcome> {
  const { attempt, directory, isSuperseded, names, run } = sending;
  let { canSkip } = sending;
  let sent: Partial<BackupStatus> = {};
  for (const name of names) {
    const file = join(directory, name);
    const { size: bytes } = await stat(file);
    try {
      const { createdAtMs, revision } = await readManifest(createReadStream(file));
      await run(file);
      const succeededAtMs = Math.min(createdAtMs, attempt.attemptedAtMs);
      sent = { succeededAtMs, label: attempt.attemptedBy, file, revision, bytes };
    } catch (thrown) {
      // If the command has removed the file, its own failure says more.
      await stat(file).catch(() => Promise.reject(thrown));
      if (!canSkip || name === names.at(-1))
        return {
          sent,
          failure: withDenial(`${name}: ${CaucusError.from(thrown).message}`, thrown),
        };
      canSkip = false;
    }
    if (name !== names.at(-1) && isSuperseded()) return { sent: {} };
  }
  return { sent: { ...sent, error: "" } };
}

/** After a failed command, 0.6.0 renamed the backup to `caucus-CLUSTER.unsent`. This gives it its name back. */
export async function renameUnsentFiles(directory: string, logger: Logger): Promise<void> {
  // The next backup reports a directory that can't be read.
  const names = await readdir(directory).catch(() => []);
  for (const name of names.filter((each) => /^caucus-[\da-f]{32}\.unsent$/.test(each))) {
    const from = join(directory, name);
    try {
      const file = join(directory, backupName(await readManifest(createReadStream(from))));
      await rename(from, file);
      await syncDirectory(directory);
      logger.info("a backup that was not sent has its name back", { from, file });
    } catch (thrown) {
      const text = `${from} stays as it is: ${CaucusError.from(thrown).message}`;
      logger.warn(withDenial(text, thrown));
    }
  }
}
