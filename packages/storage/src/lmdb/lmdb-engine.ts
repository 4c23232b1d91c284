/** Opens LMDB, and adds what it lacks: a lock, and errors where it would raise a signal. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { syncDirectory } from "../atomic-file.ts";
import { type DataDirectory, damagedDatabase, inUse } from "../data-directory.ts";
import type { Database, Engine } from "../database/engine.ts";
import { type Environment, loadOpener, PAGE_BYTES } from "./environment.ts";
import { LmdbBatchWriter } from "./lmdb-batch-writer.ts";
import { LmdbDatabase } from "./lmdb-database.ts";

/** Throws if the optional dependency is missing or has no build for this platform. */
export function loadLmdb(): Engine {
  const open = loadOpener();
  return {
    name: "lmdb",
    open: (directory) => openChecked(open, directory),
    attach: (handle) => new LmdbBatchWriter(open(String(handle)), String(handle)),
  };
}

async function openChecked(
  open: (path: string) => Environment,
  directory: DataDirectory,
): Promise<Database> {
  await allocateLockFile(join(directory.database, "lock.mdb"));
  let environment: Environment | undefined;
  try {
    environment = open(directory.database);
    if (!becomeOnlyReader(environment)) throw inUse(directory);
    await refuseCutFile(environment, directory);
    await syncDirectory(directory.database);
    return new LmdbDatabase(environment, directory);
  } catch (error) {
    await environment?.close();
    const { message } = error as Error;
    throw /^MDB_(INVALID|CORRUPTED)/.test(message) ? damagedDatabase(directory, message) : error;
  }
}

/** LMDB would map a sparse file, and the first write to it on a full disk would raise SIGBUS. */
async function allocateLockFile(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  // An existing file must not be opened: closing it would drop this process's locks on it.
  if (!found?.size) await appendFile(path, new Uint8Array(4_096), { mode: 0o600 });
}

/**
 * S11: LMDB lets processes share a database, but lists those that read it. A process stays in that
 * list from its first read until it closes the database or dies, which LMDB tells by a file lock.
 * Of two that enter it at the same moment, at least one sees the other.
 */
function becomeOnlyReader(environment: Environment): boolean {
  const readers = (): number => environment.readerList().match(/^ *\d+ /gm)?.length ?? 0;
  if (readers() > 0) return false;
  environment.getStats();
  return readers() === 1;
}

/**
 * Reading a page beyond the end of the file raises SIGBUS. A sound file can be short too, if its
 * last pages were freed before they were written. So another process tries to read such a file.
 */
async function refuseCutFile(environment: Environment, directory: DataDirectory): Promise<void> {
  const expected = (environment.getStats().lastPageNumber + 1) * PAGE_BYTES;
  const { size } = await stat(join(directory.database, "data.mdb"));
  if (size >= expected) return;
  const program = fileURLToPath(new URL("./trial-program.js", import.meta.url));
  const trial = spawn(process.execPath, [program, directory.database], { stdio: "ignore" });
  const [code, signal] = await once(trial, "exit");
  if (code === 0) return;
  const short = `data.mdb has ${size} of ${expected} bytes`;
  if (signal === "SIGBUS") throw damagedDatabase(directory, short);
  throw new Error(`${short}, and the attempt to read it ended with ${signal ?? `code ${code}`}`);
}
