import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StateStore } from "@caucus/kv";
import { openStorage } from "@caucus/storage";

/** An empty state on RocksDB, whose directory is removed afterwards. */
export interface ScratchStore {
  readonly store: StateStore;
  /** Makes all writes durable, with one fsync. */
  flush(): Promise<void>;
  bytesWritten(): number;
}

export async function withScratchStore<Result>(
  use: (scratch: ScratchStore) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  const storage = await openStorage({ directory, engine: "rocksdb", label: 1 });
  const nothing = { hardState: undefined, entries: [], install: undefined };
  try {
    return await use({
      store: storage.stateStore,
      flush: () =>
        new Promise((resolve, reject) => {
          storage.logStore.write(nothing, (error) => (error ? reject(error) : resolve()));
        }),
      bytesWritten: () => storage.meter?.counts().bytesWritten ?? Number.NaN,
    });
  } finally {
    await storage.close();
    await rm(directory, { recursive: true });
  }
}
