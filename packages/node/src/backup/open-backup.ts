/** Reads the keys and the history of a backup, without a cluster. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { KeyRange, StateReader } from "@caucus/kv";
import { isNeededToRead } from "@caucus/kv/internal";
import { openStorage } from "@caucus/storage";
import { ClusterBuilder } from "./cluster-builder.ts";
import { type BackupSummary, readBackup } from "./read-backup.ts";

/** Nothing has to survive a full disk here. A small reserve also keeps the database's buffers small. */
const RESERVE_BYTES: number = 32 * 1_024 * 1_024;

/**
 * Verifies the whole backup, and then calls `read` with a state that has the keys of `range`. Large values
 * are stored apart from their keys, so they go through a private temporary database. Throws like `readBackup`.
 */
export async function withBackupState<Result>(
  source: AsyncIterable<Uint8Array>,
  range: KeyRange,
  read: (state: StateReader, backup: BackupSummary) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-backup-"));
  try {
    const storage = await openStorage({ directory, label: 1, reserveBytes: RESERVE_BYTES });
    try {
      const builder = new ClusterBuilder(storage);
      const backup = await readBackup(source, async (records) => {
        const needed = records.filter(({ key }) => isNeededToRead(range, key));
        if (needed.length > 0) await builder.put(needed);
      });
      await builder.install(backup);
      return await read(storage.stateStore, backup);
    } finally {
      await storage.close();
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
