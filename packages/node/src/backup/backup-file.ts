import { createReadStream } from "node:fs";
import { CaucusError } from "@caucus/base";
import { saveWhole } from "@caucus/base/private-files";
import { readOrigins, type StateRecord } from "@caucus/kv";
import { type BackupSummary, readBackup, readManifest } from "./read-backup.ts";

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

/**
 * The file gets its name only when it is on the disk, and has been read back intact. Only its owner can read it.
 * @throws CaucusError `conflict` if it would replace the backup of an unrelated cluster
 */
export function saveBackup(
  source: AsyncIterable<Uint8Array>,
  path: string,
  signal: AbortSignal,
): Promise<BackupSummary> {
  return saveWhole(path, async (file, part) => {
    const summary = await copyBackup(source, (bytes) => file.appendFile(bytes));
    await file.sync();
    const lineage = [summary.cluster];
    const noteOrigins = async (records: readonly StateRecord[]): Promise<void> => {
      const get = (wanted: Uint8Array): Uint8Array | undefined =>
        records.find(({ key }) => Buffer.compare(key, wanted) === 0)?.value;
      lineage.push(...readOrigins({ get }));
    };
    await readBackup(createReadStream(part, { signal }), noteOrigins).catch((cause: unknown) => {
      const message = `the new file does not read back as it was written: ${CaucusError.from(cause).message}`;
      throw new CaucusError("internal", message, { cause });
    });
    const objection = await objectionToReplacing(path, lineage);
    if (objection === undefined) return summary;
    throw new CaucusError("conflict", `${path} ${objection}; move it away, or choose another name`);
  });
}

/** An empty cluster that has taken the place of a lost one must not destroy its last backup. */
async function objectionToReplacing(
  path: string,
  lineage: readonly string[],
): Promise<string | undefined> {
  try {
    const { cluster, revision } = await readManifest(createReadStream(path));
    if (lineage.includes(cluster)) return undefined;
    return `is a backup of another cluster, ${cluster}, at revision ${revision}`;
  } catch (thrown) {
    const { code, message } = CaucusError.from(thrown);
    const { code: systemCode, syscall } = thrown as NodeJS.ErrnoException;
    const isNoBackup = syscall === undefined ? code === "internal" : systemCode === "ENOENT";
    return isNoBackup ? undefined : `may be a backup of another cluster (${message})`;
  }
}
