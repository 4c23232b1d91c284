import { MEMORY } from "@caucus/base";
import { dataDirectory } from "../src/data-directory.ts";
import { attachWriter } from "../src/database/attach-writer.ts";
import { chooseEngine } from "../src/database/engines.ts";

/** Reads and writes the log column directly, bypassing the storage. */
export interface RawLog {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
}

export async function changeRawLog(root: string, change: (log: RawLog) => void): Promise<void> {
  const engine = await chooseEngine(root, "auto");
  const database = await engine.open(dataDirectory(root));
  const writer = await attachWriter(engine.name, database.handle, {
    bufferBytes: MEMORY.memtables,
    freeBytes: () => Infinity,
  });
  change({
    get: (key) => database.get("log", key),
    put: (key, value) => writer.commit((add) => add("log", key, value), true),
    delete: (key) => writer.commit((add) => add("log", key, undefined), true),
  });
  writer.close();
  await database.close();
}
