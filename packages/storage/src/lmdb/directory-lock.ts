/**
 * S11: Node.js can't lock a file, and LMDB lets processes share a database. But it lists those that
 * read one, and tells by a file lock which of them have died. So the owner of a directory is the
 * only reader of an empty database.
 *
 * The real database can't serve for this. Opening it resets the number of the last transaction that
 * all processes share, and a process that is writing at that moment loses a commit.
 */
import { truncate } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectory } from "@caucus/base/private-files";
import { type DataDirectory, inUse } from "../data-directory.ts";
import { allocateLockFile, type Environment, isDamage, type Opener } from "./environment.ts";

export type DirectoryLock = Pick<Environment, "close">;

/** Rejects with `conflict` if the directory has an owner, in this process or in another. */
export async function lockDirectory(
  open: Opener,
  directory: DataDirectory,
): Promise<DirectoryLock> {
  const environment = await openEmpty(open, join(directory.database, "owner"));
  const readers = (): number => environment.readerList().match(/^ *\d+ /gm)?.length ?? 0;
  if (readers() === 0) {
    // The first read enters the list. Of two that do so at once, at least one sees the other.
    environment.getBinary(Uint8Array.of(0));
    if (readers() === 1) return environment;
  }
  await environment.close();
  throw inUse(directory);
}

async function openEmpty(open: Opener, path: string): Promise<Environment> {
  await makeDirectory(path);
  await allocateLockFile(path);
  try {
    return open(path);
  } catch (error) {
    if (!isDamage(error)) throw error;
    // The file is never synced, so a power loss may have left a part of it.
    await truncate(join(path, "data.mdb"));
    return open(path);
  }
}
