/** Makes the first node of a new cluster from the history in the database file of another store. */
import { createStorage, type StagingOptions } from "@caucus/storage";
import { digestOf } from "../backup/restore-backup.ts";
import type { Imported, ImportOptions } from "./import-store.ts";
import { type KeyChange, readRest, type SourceOfRest, StoreCopy } from "./store-copy.ts";

export interface ReplayedSource extends SourceOfRest {
  /** All changes that it still has, the oldest first. Returns its revision. */
  history(): AsyncGenerator<readonly KeyChange[], number>;
}

/**
 * The target's database finds the last change of each key, so the memory does not grow with the keys.
 * @throws CaucusError like `importStore`
 */
export function replayStore(
  source: ReplayedSource,
  target: StagingOptions,
  { level, signal }: Pick<ImportOptions, "signal"> & { readonly level?: number | undefined },
): Promise<Imported> {
  return createStorage(target, async (storage) => {
    const copy = await StoreCopy.begin(storage);
    const history = source.history();
    let next = await history.next();
    for (; next.done !== true; next = await history.next()) {
      signal.throwIfAborted();
      await copy.change(next.value);
    }
    const revision = next.value;
    const rest = await readRest(source, copy.held, copy.problems(), level);
    // The file does not name its cluster.
    const created = await copy.finish(0n, revision, rest);
    return {
      sourceRevision: revision,
      keys: copy.keys,
      leases: rest.leases.length,
      digest: await digestOf(storage.stateStore, signal),
      latestRevision: revision,
      isOutdated: false,
      created,
    };
  });
}
