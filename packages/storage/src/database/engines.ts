/** Finds the engine of a data directory, and loads only that one. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { CaucusError } from "@caucus/base";
import { makeDirectory } from "@caucus/base/private-files";
import { type DataDirectory, dataDirectory, inUse } from "../data-directory.ts";
import type { EngineChoice, EngineName } from "../ports.ts";
import { missingFlags, requireProcessor } from "../rocksdb/processor.ts";
import { storageFailure } from "../storage-failure.ts";
import type { Database, Engine } from "./engine.ts";

const ENGINES = {
  lmdb: {
    title: "LMDB",
    /** A file that every database of this engine has. */
    file: "data.mdb",
    platforms: "Linux (glibc or musl), macOS and Windows, on x64 and arm64",
    load: async () => (await import("../lmdb/lmdb-engine.ts")).loadLmdb(),
  },
  rocksdb: {
    title: "RocksDB",
    file: "CURRENT",
    platforms:
      "Linux x64 with AVX2, BMI2, glibc 2.34 and the libstdc++ of GCC 12 or newer, macOS arm64",
    load: async () => (await import("../rocksdb/rocks-engine.ts")).loadRocks(),
  },
} as const;

/** Returns the engine of a data directory, without loading it. Undefined if it has no database. */
export function engineOf(root: string): EngineName | undefined {
  return enginesIn(dataDirectory(root))[0];
}

/** LMDB comes first: a version that knows only RocksDB leaves its files before it refuses. */
function enginesIn({ database }: DataDirectory): readonly EngineName[] {
  const names = ["lmdb", "rocksdb"] as const;
  return names.filter((name) => existsSync(join(database, ENGINES[name].file)));
}

export function loadEngine(name: EngineName): Promise<Engine> {
  return ENGINES[name].load();
}

/**
 * S15: loads the engine of the directory. The choice decides only if there is no database yet.
 * Rejects with `conflict` if it names another engine, and with `unsupported` if none can be loaded.
 */
export async function chooseEngine(root: string, choice: EngineChoice): Promise<Engine> {
  const found = engineOf(root);
  if (found === undefined) {
    return choice === "auto"
      ? await loadFirst(preferredEngines(), `To run without them, use ${IN_MEMORY}`)
      : await loadFirst([choice], `Use --storage auto for an engine that works, or ${IN_MEMORY}`);
  }
  const holds = `data directory ${root} holds a database of ${ENGINES[found].title}`;
  const change =
    "To change the engine, start this node with an empty directory while the rest of the " +
    "cluster is healthy, or restore a backup";
  if (choice === "auto" || choice === found) {
    return await loadFirst([found], `The ${holds}, which no other engine can read. ${change}`);
  }
  const allowed = `--storage must be auto or ${found}, not ${choice}`;
  throw new CaucusError("conflict", `the ${holds}, so ${allowed}. ${change}`);
}

/** On macOS, only LMDB orders its own writes with `F_FULLFSYNC`. */
function preferredEngines(): readonly EngineName[] {
  const isFitForRocks = process.platform !== "darwin" && missingFlags().length === 0;
  return isFitForRocks ? ["rocksdb", "lmdb"] : ["lmdb", "rocksdb"];
}

const IN_MEMORY = "--storage memory, which loses all data when the node stops";

async function loadFirst(names: readonly EngineName[], advice: string): Promise<Engine> {
  let problems = "";
  for (const name of names) {
    try {
      if (name === "rocksdb") requireProcessor();
      return await loadEngine(name);
    } catch (thrown) {
      const { platforms, title } = ENGINES[name];
      const [reason] = CaucusError.from(thrown).message.split("\n");
      problems += `${title} storage can't be loaded on ${process.platform} ${process.arch}: ${reason}. It is supported on ${platforms}. `;
    }
  }
  throw new CaucusError("unsupported", `${problems}${advice}.`);
}

/** Opens the database, and locks the directory against other processes. */
export async function openDatabase(
  engine: Engine,
  directory: DataDirectory,
  bufferBytes?: number,
): Promise<Database> {
  try {
    const isNew = engineOf(directory.root) !== engine.name;
    await makeDirectory(directory.database);
    const database = await engine.open(directory, bufferBytes);
    if (!isNew || enginesIn(directory).length === 1) return database;
    // The lock of one engine does not keep out a process that starts with the other.
    await database.close();
    throw inUse(directory);
  } catch (error) {
    if (error instanceof CaucusError) throw error;
    const { message } = error as Error;
    throw storageFailure(`the database ${directory.database} can't be opened: ${message}`, error);
  }
}
