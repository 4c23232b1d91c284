import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { BACKUP_PAGE_RECORDS, digestedBytes, listRecords, type StateReader } from "@caucus/kv";
import { createStorage, type OpenedStorage, type StagingOptions } from "@caucus/storage";
import { ClusterBuilder, type NewCluster } from "./cluster-builder.ts";
import { type BackupSummary, readBackup } from "./read-backup.ts";

export interface RestoreOptions {
  /** Default false: tokens that were revoked after the backup are valid again. */
  readonly revokesTokens?: boolean;
  readonly signal?: AbortSignal;
}

export interface Restored extends NewCluster {
  readonly backup: BackupSummary;
}

/**
 * Makes an empty directory that of the first node of a new cluster.
 * @throws CaucusError like `readBackup` and `createStorage`; the directory is then as it was
 */
export function restoreBackup(
  source: AsyncIterable<Uint8Array>,
  target: StagingOptions,
  options: RestoreOptions = {},
): Promise<Restored> {
  return createStorage(target, (storage) => restoreInto(storage, source, options));
}

export async function restoreInto(
  storage: OpenedStorage,
  source: AsyncIterable<Uint8Array>,
  { revokesTokens = false, signal }: RestoreOptions = {},
): Promise<Restored> {
  const builder = new ClusterBuilder(storage);
  const backup = await readBackup(source, (records) => builder.put(records));
  await builder.install(backup);
  // The digest also covers the keys that an open deletion has not passed, which `finish` deletes.
  const digest = await digestOf(storage.stateStore, signal);
  if (digest === backup.digest)
    return { ...(await builder.finish(backup.cluster, revokesTokens, signal)), backup };
  throw new CaucusError(
    "internal",
    `the backup fails at offset ${backup.bytes}: the restored keys must have the digest ${backup.digest}, as it says, not ${digest}`,
  );
}

/** Reads every key as a client would. */
export async function digestOf(
  state: StateReader,
  signal: AbortSignal | undefined,
): Promise<string> {
  const hash = createHash("sha256");
  let from: Uint8Array | undefined = new Uint8Array(0);
  while (from !== undefined) {
    const { entries, next } = listRecords(state, {
      from,
      to: undefined,
      limit: BACKUP_PAGE_RECORDS,
    });
    hash.update(digestedBytes(entries));
    from = next;
    await nextTurn(undefined, { signal });
  }
  return hash.digest("hex");
}
