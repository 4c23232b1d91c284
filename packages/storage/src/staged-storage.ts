/**
 * Builds the storage of a member apart, and moves it into its data directory once it is complete. It
 * is built within that directory, which may be the only writable one. No node starts from what a
 * crash leaves: without an identity, it is either a stray file or a database that nobody owns.
 */
import { existsSync } from "node:fs";
import { mkdir, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { CaucusError } from "@caucus/base";
import { makeDirectory, syncDirectory } from "./atomic-file.ts";
import { dataDirectory } from "./data-directory.ts";
import { openStorage, type StorageOptions } from "./database/open-storage.ts";
import { readIdentityFile } from "./identity-file.ts";
import type { OpenedStorage } from "./ports.ts";
import { refuseStrayFiles } from "./recognize-data.ts";

export type StagingOptions = Pick<StorageOptions, "directory" | "engine" | "label">;

/** Must make durable what it writes. */
type Fill<Result> = (storage: OpenedStorage) => Promise<Result>;

const STAGE = "restore.part";
/** In the order in which they arrive. They leave in the opposite one. */
const PARTS = ["database", "fence", "identity"] as const;

/**
 * Fills an empty directory. If that fails, the directory is as it was.
 * @throws CaucusError `conflict`, which names the files that are in the way
 */
export async function createStorage<Result>(
  options: StagingOptions,
  fill: Fill<Result>,
): Promise<Result> {
  const { directory } = options;
  const old = PARTS.map((part) => dataDirectory(directory)[part]).filter(existsSync);
  if (old.length > 0) {
    throw new CaucusError(
      "conflict",
      `${directory} must be empty, but has the data of a node (${old.map((path) => basename(path)).join(", ")}): move that away, or choose another directory`,
    );
  }
  await refuseStrayFiles(directory);
  const isNew = !existsSync(directory);
  await makeDirectory(directory);
  const result = await stage(options, fill).catch(async (thrown) => {
    if (isNew) await rmdir(directory).catch(() => {});
    throw thrown;
  });
  await unstage(directory);
  if (isNew) await syncDirectory(dirname(directory));
  return result;
}

/** Opens the storage in a directory, whichever node it belongs to. Rejects like `openStorage`. */
export async function openExistingStorage(directory: string): Promise<OpenedStorage> {
  const identity = await readIdentityFile(dataDirectory(directory).identity);
  if (identity !== undefined) return openStorage({ directory, label: identity.label });
  throw new CaucusError(
    "conflict",
    `${directory} is not the data directory of a node: it has no identity file`,
  );
}

/** Closes `old`, moves it to `keptIn`, and puts new storage in its place, unless `fill` fails. */
export async function replaceStorage<Result>(
  old: OpenedStorage,
  { directory, keptIn }: { readonly directory: string; readonly keptIn: string },
  fill: Fill<Result>,
): Promise<Result> {
  refuseExisting(keptIn);
  const engine = old.kind === "memory" ? "auto" : old.kind;
  const result = await stage({ directory, engine, label: old.identity.current.label }, fill);
  await mkdir(keptIn);
  await old.close();
  await move(PARTS.toReversed(), directory, keptIn);
  await unstage(directory);
  return result;
}

async function stage<Result>(options: StagingOptions, fill: Fill<Result>): Promise<Result> {
  const directory = join(options.directory, STAGE);
  refuseExisting(directory);
  await mkdir(directory);
  try {
    const storage = await openStorage({ ...options, directory });
    return await fill(storage).finally(() => storage.close());
  } catch (thrown) {
    await rm(directory, { recursive: true, force: true });
    throw thrown;
  }
}

function refuseExisting(path: string): void {
  if (existsSync(path))
    throw new CaucusError("conflict", `an earlier attempt has left ${path}: move that away`);
}

async function unstage(directory: string): Promise<void> {
  await move(PARTS, join(directory, STAGE), directory);
  await rm(join(directory, STAGE), { recursive: true });
}

async function move(
  parts: readonly (typeof PARTS)[number][],
  from: string,
  to: string,
): Promise<void> {
  for (const part of parts) {
    await rename(dataDirectory(from)[part], dataDirectory(to)[part]);
    await syncDirectory(to);
    await syncDirectory(from);
  }
}
