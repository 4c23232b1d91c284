import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { CaucusError } from "@caucus/base";
import { syncDirectory } from "@caucus/storage";
import { type BackupSummary, readBackup } from "./read-backup.ts";

/** Passes a backup on to `write`, and verifies it on the way. */
export function copyBackup(
  source: AsyncIterable<Uint8Array>,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<BackupSummary> {
  async function* written(): AsyncGenerator<Uint8Array> {
    for await (const bytes of source) {
      await write(bytes);
      yield bytes;
    }
  }
  return readBackup(written());
}

/** The file gets its name only when it is on the disk, and has been read back intact. Only its owner can read it. */
export async function saveBackup(
  source: AsyncIterable<Uint8Array>,
  path: string,
  signal: AbortSignal,
): Promise<BackupSummary> {
  // Two runs may overlap, as those of cron do.
  const part = `${path}.${randomBytes(4).toString("hex")}.part`;
  const file = await open(part, "wx", 0o600);
  try {
    const summary = await copyBackup(source, (bytes) => file.appendFile(bytes));
    await file.sync();
    await file.close();
    await readBackup(createReadStream(part, { signal })).catch((cause: unknown) => {
      const message = `the new file does not read back as it was written: ${CaucusError.from(cause).message}`;
      throw new CaucusError("internal", message, { cause });
    });
    await rename(part, path);
    await syncDirectory(dirname(path));
    return summary;
  } finally {
    await file.close();
    await rm(part, { force: true });
  }
}
