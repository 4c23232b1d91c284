import { closeSync, existsSync, openSync, readSync, statSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, join, relative, resolve, sep } from "node:path";
import { CaucusError } from "@caucus/base";
import { dataDirectory } from "./data-directory.ts";
import { FENCE_FILE_BYTES, FenceSlots } from "./fence/fence-slots.ts";
import { refuseInterrupted } from "./interrupted-staging.ts";

/** The start of every identity file, whatever its format. */
const IDENTITY_BEGINS = /^\{"format":\d+,"memberKey":"/;

/**
 * Whether a directory contains the data of a member. Callers check this so that they never remove
 * anything else. It is enough if either the identity file or the fence file begins as it should,
 * because the other file may be damaged. File names alone prove nothing.
 */
export function isDataDirectory(root: string): boolean {
  const { fence, identity } = dataDirectory(root);
  return (
    IDENTITY_BEGINS.test(Buffer.from(beginningOf(identity)).toString("latin1")) ||
    FenceSlots.read(beginningOf(fence)) !== undefined
  );
}

/** Returns the first FENCE_FILE_BYTES of a file; empty if the path is not a file. */
function beginningOf(path: string): Uint8Array {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return new Uint8Array();
  const file = openSync(path, "r");
  try {
    const bytes = new Uint8Array(FENCE_FILE_BYTES);
    return bytes.subarray(0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}

/** @throws CaucusError `conflict` for the data directory of etcd or Consul, which must be kept */
export function refuseOtherStore(root: string): void {
  const has = (...paths: string[]): boolean => paths.some((path) => existsSync(join(root, path)));
  const refusal = (store: string, how: string): CaucusError =>
    new CaucusError(
      "conflict",
      `${root} has the data of ${store}, which Caucus can't open. Leave it as it is, choose another directory, and copy its keys with ${how}`,
    );
  if (has("member/wal", "member/snap", "snap/db"))
    throw refusal(
      "etcd",
      "caucus import --from-etcd URL, or with caucus import member/snap/db if etcd is stopped",
    );
  if (has("raft/raft.db", "raft/wal", "serf/local.snapshot"))
    throw refusal("Consul", "caucus import --from-consul URL");
}

/** What a new file system has in its root, apart from hidden files such as `.snapshot`. */
const OF_FILE_SYSTEMS = ["lost+found", "System Volume Information", "$RECYCLE.BIN"];
const NAMED_MAX = 5;

/**
 * S33: checks a directory before a node first uses it, because foreign files usually mean a wrong
 * path. `expected` are paths that may lie in it, such as the node's log file; names that begin like
 * one of them, as those of rotated files do, pass too.
 * @throws CaucusError `conflict`, which names the files
 */
export async function refuseStrayFiles(
  path: string,
  expected: readonly string[] = [],
): Promise<void> {
  const { root, ...own } = dataDirectory(resolve(path));
  refuseInterrupted(root);
  // If the directory can't be read, opening it says why.
  const names = await readdir(root).catch((): string[] => []);
  if (names.includes(basename(own.identity)) || names.includes(basename(own.fence))) return;
  refuseOtherStore(root);
  // A first start that was interrupted leaves some of these.
  const ours = Object.values(own).flatMap((file) => [basename(file), `${basename(file)}.new`]);
  const beginnings = expected.map((file) => relative(root, file).split(sep)[0] || ".");
  const stray = names
    .filter((name) => !ours.includes(name) && !OF_FILE_SYSTEMS.includes(name))
    .filter((name) => ![".", ...beginnings].some((beginning) => name.startsWith(beginning)))
    .sort();
  if (stray.length === 0) return;
  const named = stray.slice(0, NAMED_MAX).map((name) => JSON.stringify(name));
  const more = stray.length > NAMED_MAX ? ` and ${stray.length - NAMED_MAX} more` : "";
  throw new CaucusError(
    "conflict",
    `the new data directory ${root} must be empty, but contains ${named.join(", ")}${more}: move that away, or choose another directory`,
  );
}
