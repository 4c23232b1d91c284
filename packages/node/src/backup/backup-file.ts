import { createReadStream } from "node:fs";
import { CaucusError } from "@caucus/base";
import { saveWhole } from "@caucus/base/internal/files";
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
export function saveBackup(
  source: AsyncIterable<Uint8Array>,
  path: string,
  signal: AbortSignal,
): Promise<BackupSummary> {
  return saveWhole(path, async (file, part) => {
    const summary = await copyBackup(source, (bytes) => file.appendFile(bytes));
    await file.sync();
    await readBackup(createReadStream(part, { signal })).catch((cause: unknown) => {
      const message = `the new file does not read back as it was written: ${CaucusError.from(cause).message}`;
      throw new CaucusError("internal", message, { cause });
    });
    return summary;
  });
}
