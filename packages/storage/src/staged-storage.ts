/**
 * Builds the storage of a member apart, and moves it into its data directory once it is complete. It
 * is built within that directory, which may be the only writable one. No node starts from what a
 * crash leaves, because the identity is the first part to leave and the last to arrive.
 */
import { existsSync } from "node:fs";
import { mkdir, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { CaucusError } from "@caucus/base";
import { makeDirectory, syncDirectory } from "@caucus/base/private-files";
import { dataDirectory } from "./data-directory.ts";
import { openStorage, type StorageOptions } from "./database/open-storage.ts";
import { readIdentityFile } from "./identity-file.ts";
import {
  PARTS,
  type Part,
  partsIn,
  refuseInterrupted,
  STAGE,
  setAsideIn,
} from "./interrupted-staging.ts";
import type { OpenedStorage } from "./ports.ts";
import { refuseOtherStore, refuseStrayFiles } from "./recognize-data.ts";

export type StagingOptions = Pick<StorageOptions, "directory" | "engine" | "label">;

/** Must make durable what it writes. */
type Fill<Result> = (storage: OpenedStorage) => Promise<Result>;

/**
 * Fills an empty directory. If that fails, the directory is as it was.
 * @throws CaucusError `conflict`, which names the files that are in the way
 */
export async function createStorage<Result>(
  options: StagingOptions,
  fill: Fill<Result>,
): Promise<Result> {
  const { directory } = options;
  refuseInterrupted(directory);
  const old = partsIn(directory).map((part) => dataDirectory(directory)[part]);
  if (old.length > 0) {
    throw new CaucusError(
      "conflict",
      `${directory} must be empty, but has the data of a node (${old.map((path) => basename(path)).join(", ")}): move that away, or choose another directory`,
    );
  }
  await refuseStrayFiles(directory);
  const created = missingFolders(directory);
  await makeDirectory(directory);
  const result = await stage(options, fill).catch(async (thrown) => {
    for (const folder of created) await rmdir(folder).catch(() => {});
    throw thrown;
  });
  await unstage(directory);
  return result;
}

/** Those of `path` and its parents that don't exist, the innermost first. */
function missingFolders(path: string): readonly string[] {
  const parent = dirname(path);
  return existsSync(path) || parent === path ? [] : [path, ...missingFolders(parent)];
}

/**
 * Opens the storage in a directory, whichever node it belongs to, after undoing a `replaceStorage`
 * that was interrupted. Rejects like `openStorage`.
 */
export async function openExistingStorage(directory: string): Promise<OpenedStorage> {
  await putBack(directory);
  const identity = await readIdentityFile(dataDirectory(directory).identity);
  if (identity !== undefined) return openStorage({ directory, label: identity.label });
  refuseInterrupted(directory);
  refuseOtherStore(directory);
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
  if (partsIn(keptIn).length > 0) {
    throw new CaucusError(
      "conflict",
      `${keptIn} has data from an earlier attempt: keep it in another place, and try again`,
    );
  }
  // Since `old` is locked and whole, a stage can only be the copy of an attempt that was killed.
  await rm(join(directory, STAGE), { recursive: true, force: true });
  const engine = old.kind === "memory" ? "auto" : old.kind;
  const result = await stage({ directory, engine, label: old.identity.current.label }, fill);
  await mkdir(keptIn, { recursive: true });
  await old.close();
  await move(PARTS.toReversed(), directory, keptIn);
  await unstage(directory);
  return result;
}

async function stage<Result>(options: StagingOptions, fill: Fill<Result>): Promise<Result> {
  const directory = join(options.directory, STAGE);
  await mkdir(directory);
  try {
    const storage = await openStorage({ ...options, directory });
    return await fill(storage).finally(() => storage.close());
  } catch (thrown) {
    await rm(directory, { recursive: true, force: true });
    throw thrown;
  }
}

/** Takes the steps of `replaceStorage` backwards, so that it can be interrupted too. */
async function putBack(directory: string): Promise<void> {
  const keptIn = setAsideIn(directory);
  if (keptIn === undefined) return;
  const kept = partsIn(keptIn);
  const arrived = partsIn(directory).filter((part) => kept.includes(part));
  await move(arrived.toReversed(), directory, join(directory, STAGE));
  await move(kept, keptIn, directory);
}

async function unstage(directory: string): Promise<void> {
  await move(PARTS, join(directory, STAGE), directory);
  await rm(join(directory, STAGE), { recursive: true });
}

async function move(parts: readonly Part[], from: string, to: string): Promise<void> {
  for (const part of parts) {
    await rename(dataDirectory(from)[part], dataDirectory(to)[part]);
    await syncDirectory(to);
    await syncDirectory(from);
  }
}
