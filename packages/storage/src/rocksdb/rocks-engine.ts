import { damagedDatabase, inUse } from "../data-directory.ts";
import type { Engine } from "../database/engine.ts";
import { loadRocksBinding } from "./binding.ts";
import { RocksDatabase } from "./rocks-database.ts";

/** Throws if the optional dependency is missing or has no build for this platform. */
export function loadRocks(): Engine {
  const binding = loadRocksBinding();
  return {
    name: "rocksdb",
    async open(directory, bufferBytes) {
      try {
        return await RocksDatabase.open(binding, directory.database, bufferBytes);
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code === "LEVEL_LOCKED") throw inUse(directory);
        if (code === "LEVEL_CORRUPTION") throw damagedDatabase(directory, message);
        throw error;
      }
    },
    attachReader: (handle) => RocksDatabase.attach(binding, handle),
  };
}
