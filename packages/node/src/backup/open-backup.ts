/** Reads the keys and the history of a backup, without a cluster. */
import { isNeededToRead, type KeyRange, type StateReader } from "@caucus/kv";
import { openStorage } from "@caucus/storage";
import { ClusterBuilder } from "./cluster-builder.ts";
import { type BackupSummary, readBackup } from "./read-backup.ts";

/** Nothing has to survive a full disk here. A small reserve also keeps the database's buffers small. */
const RESERVE_BYTES: number = 32 * 1_024 * 1_024;

export type BackupState = StateReader;

/**
 * Verifies the whole backup, and then calls `read` with a state that has the keys of `ranges`. Large values are
 * stored apart from their keys, so they go through a database in the empty `directory`. Throws like `readBackup`.
 */
export async function withBackupState<Result>(
  source: AsyncIterable<Uint8Array>,
  { directory, ranges }: { readonly directory: string; readonly ranges: readonly KeyRange[] },
  read: (state: BackupState, backup: BackupSummary) => Promise<Result>,
): Promise<Result> {
  const storage = await openStorage({ directory, label: 1, reserveBytes: RESERVE_BYTES });
  try {
    const builder = new ClusterBuilder(storage);
    const backup = await readBackup(source, async (records) => {
      const needed = records.filter(({ key }) => ranges.some((one) => isNeededToRead(one, key)));
      if (needed.length > 0) await builder.put(needed);
    });
    await builder.install(backup);
    await builder.finishDeletion();
    return await read(storage.stateStore, backup);
  } finally {
    await storage.close();
  }
}
