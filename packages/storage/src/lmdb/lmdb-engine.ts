/** Opens LMDB, and adds what it lacks: a lock, and errors where it would raise a signal. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { syncDirectory } from "@caucus/base/private-files";
import { type DataDirectory, damagedDatabase } from "../data-directory.ts";
import type { Database, Engine } from "../database/engine.ts";
import { scriptOf } from "../scripts.ts";
import { lockDirectory } from "./directory-lock.ts";
import {
  allocateLockFile,
  type Environment,
  isDamage,
  loadOpener,
  type Opener,
  PAGE_BYTES,
} from "./environment.ts";
import { LmdbDatabase } from "./lmdb-database.ts";
import { probeRoom } from "./probe-room.ts";

/** Throws if the optional dependency is missing or has no build for this platform. */
export function loadLmdb(): Engine {
  const open = loadOpener();
  return {
    name: "lmdb",
    open: (directory) => openChecked(open, directory),
    attachReader: (handle, directory) => new LmdbDatabase(open(String(handle)), directory),
  };
}

async function openChecked(open: Opener, directory: DataDirectory): Promise<Database> {
  // On a full copy-on-write file system, even an allocated lock file raises SIGBUS.
  probeRoom(directory.database, 1024 * 1024);
  const lock = await lockDirectory(open, directory);
  let environment: Environment | undefined;
  try {
    await allocateLockFile(directory.database);
    environment = open(directory.database);
    await refuseCutFile(environment, directory);
    await syncDirectory(directory.database);
    return new LmdbDatabase(environment, directory, lock);
  } catch (error) {
    await environment?.close();
    await lock.close();
    throw isDamage(error) ? damagedDatabase(directory, error.message) : error;
  }
}

/**
 * Reading a page beyond the end of the file raises SIGBUS. A sound file can be short too, if its
 * last pages were freed before they were written. So another process tries to read such a file.
 */
async function refuseCutFile(environment: Environment, directory: DataDirectory): Promise<void> {
  const expected = (environment.getStats().lastPageNumber + 1) * PAGE_BYTES;
  const { size } = await stat(join(directory.database, "data.mdb"));
  if (size >= expected) return;
  const program = fileURLToPath(scriptOf("lmdb/trial-program"));
  const trial = spawn(process.execPath, ["--disable-sigusr1", program, directory.database], {
    stdio: "ignore",
  });
  const [code, signal] = await once(trial, "exit");
  if (code === 0) return;
  const short = `data.mdb has ${size} of ${expected} bytes`;
  if (signal === "SIGBUS") throw damagedDatabase(directory, short);
  throw new Error(`${short}, and the attempt to read it ended with ${signal ?? `code ${code}`}`);
}
