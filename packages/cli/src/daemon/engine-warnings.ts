export interface EngineWarning {
  readonly text: string;
  readonly advice: string;
}

/** What is wrong with a storage engine on this platform. */
export function engineWarnings(engine: string | undefined): readonly EngineWarning[] {
  if (engine !== "rocksdb" || process.platform !== "darwin") return [];
  return [
    {
      text: "on macOS, RocksDB leaves confirmed writes in the drive's cache, so a power loss can take them",
      advice: "change to LMDB, as docs/operating/storage.md describes",
    },
  ];
}
