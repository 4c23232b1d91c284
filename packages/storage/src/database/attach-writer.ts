import type { EngineName } from "../ports.ts";
import type { BatchWriter, DatabaseHandle, WriterDisk } from "./engine.ts";

/**
 * Gives the writer thread access to a database that the main thread has opened. It loads only the writer
 * of that engine, because each thread keeps its own copy of all code that it loads.
 */
export async function attachWriter(
  engine: EngineName,
  handle: DatabaseHandle,
  disk: WriterDisk,
): Promise<BatchWriter> {
  if (engine === "rocksdb")
    return (await import("../rocksdb/rocks-batch-writer.ts")).attachRocks(handle, disk);
  const { loadOpener } = await import("../lmdb/environment.ts");
  const { LmdbBatchWriter } = await import("../lmdb/lmdb-batch-writer.ts");
  return new LmdbBatchWriter(loadOpener()(String(handle)), String(handle));
}
