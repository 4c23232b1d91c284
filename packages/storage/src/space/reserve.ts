import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, rm, stat, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { DataDirectory } from "../data-directory.ts";
import { dataDirectory } from "../data-directory.ts";
import { isDataDirectory } from "../recognize-data.ts";
import { diskRefusal } from "../storage-failure.ts";
import type { DiskRoom } from "./disk-state.ts";

/** Enough for the files that a database creates while it opens and compacts. */
export const RESERVE_INODES = 64;

/** The unit of `Stats.blocks`, whatever the file system. */
const BLOCK_BYTES = 512;
const CHUNK_BYTES = 1024 * 1024;

/**
 * Room that a node keeps from other programs, and from its own puts: one large file for the blocks,
 * and a directory of empty files for the inodes. Neither holds data.
 */
export class Reserve {
  readonly #file: string;
  readonly #inodes: string;

  constructor({ reserve, reserveInodes }: DataDirectory) {
    this.#file = reserve;
    this.#inodes = reserveInodes;
  }

  /** S30: counts allocated blocks, because a file with holes reserves nothing. */
  async held(): Promise<DiskRoom> {
    const [file, names] = await Promise.all([
      stat(this.#file).catch(ifMissing),
      readdir(this.#inodes).catch(ifMissing),
    ]);
    const { blocks = 0, size = 0 } = file ?? {};
    return { bytes: Math.min(size, blocks * BLOCK_BYTES), inodes: names?.length ?? 0 };
  }

  /** Whether there was a reserve that has been given up, perhaps by an earlier process. */
  async isReleased(): Promise<boolean> {
    return (await stat(this.#file).catch(ifMissing))?.size === 0;
  }

  /** Gives up a reserve that has holes or is larger than `bytesMax`, so that it is made anew. */
  async check(bytesMax: number): Promise<void> {
    const { size = 0 } = (await stat(this.#file).catch(ifMissing)) ?? {};
    if (size > bytesMax || size > (await this.held()).bytes) await this.release();
  }

  /** Grows to `wanted`, or as far as there is room. Resolves to whether all of it fitted. */
  async grow(wanted: DiskRoom): Promise<boolean> {
    const hasInodes = await fits(this.#growInodes(wanted.inodes));
    return (await fits(this.#growFile(wanted.bytes))) && hasInodes;
  }

  /** Leaves an empty file. It is a new one: at its quota, btrfs removes files but truncates none. */
  async release(): Promise<void> {
    const { size = 0 } = (await stat(this.#file).catch(ifMissing)) ?? {};
    if (size > 0) await unlink(this.#file);
    if (size > 0) await fits(writeFile(this.#file, "", { mode: 0o600 }));
    await rm(this.#inodes, { recursive: true, force: true });
  }

  /** Node.js has no fallocate. The bytes are random, because a file system may compress them. */
  async #growFile(bytes: number): Promise<void> {
    const file = await open(this.#file, "a", 0o600);
    try {
      const chunk = randomBytes(CHUNK_BYTES);
      for (let { size } = await file.stat(); size < bytes; ) {
        size += (await file.write(chunk.subarray(0, bytes - size))).bytesWritten;
      }
      await file.datasync();
    } finally {
      await file.close();
    }
  }

  async #growInodes(count: number): Promise<void> {
    const names = await readdir(this.#inodes).catch(ifMissing);
    if (names === undefined) await mkdir(this.#inodes, { mode: 0o700 });
    for (let number = 0; number < count; number++) {
      if (names?.includes(`${number}`)) continue;
      await writeFile(join(this.#inodes, `${number}`), "", { mode: 0o600 });
    }
  }
}

function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
  return undefined;
}

async function fits(writing: Promise<void>): Promise<boolean> {
  try {
    await writing;
    return true;
  } catch (error) {
    if (diskRefusal(error) === "full") return false;
    throw error;
  }
}

/** With less than this, it is not worth trying to open a database. */
export const LEAST_ROOM: DiskRoom = { bytes: 1024 * 1024, inodes: 8 };

/**
 * For a member that its disk has stopped: gives up the reserve, and resolves to whether something
 * can be written now. False while the data is not there, so that a volume can be unmounted and
 * repaired without the node starting afresh in the empty mount point.
 */
export async function makeWritable(root: string): Promise<boolean> {
  const reserve = new Reserve(dataDirectory(root));
  try {
    if (!isDataDirectory(root)) return false;
    await reserve.release();
    const hasRoom = await reserve.grow(LEAST_ROOM);
    await reserve.release();
    return hasRoom;
  } catch {
    return false;
  }
}
