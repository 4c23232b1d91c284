/** Recognizes what a killed `restore`, `recover` or import has left in a data directory. */

import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, shellWord } from "@caucus/base";
import { dataDirectory } from "./data-directory.ts";

/** The folder in which new storage is built. */
export const STAGE = "restore.part";
/** In the order in which they arrive. They leave in the opposite one. */
export const PARTS = ["database", "fence", "identity"] as const;
export type Part = (typeof PARTS)[number];

const KEPT_PREFIX = "before-recovery-";

export function partsIn(root: string): readonly Part[] {
  return PARTS.filter((part) => existsSync(dataDirectory(root)[part]));
}

/** The folder to which a recovery has moved old data, if the new data has not taken its place. */
export function setAsideIn(root: string): string | undefined {
  const own = partsIn(root);
  if (own.includes("identity")) return undefined;
  // Earlier recoveries may have left their folders too, which are whole and older.
  const [kept] = namesIn(root)
    .filter((name) => name.startsWith(KEPT_PREFIX))
    .map((name) => join(root, name))
    .map((path) => ({ path, parts: partsIn(path), changedMs: statSync(path).mtimeMs }))
    .filter(({ parts }) => parts.length > 0)
    .sort((a, b) => a.parts.length - b.parts.length || b.changedMs - a.changedMs);
  const staged = partsIn(join(root, STAGE));
  // A part that is in both places must have come from the stage. Otherwise, a node has used it.
  const hasArrived = (part: Part): boolean => staged.includes("identity") && !staged.includes(part);
  return kept?.parts.every((part) => !own.includes(part) || hasArrived(part))
    ? kept.path
    : undefined;
}

/**
 * Comes before every other judgement of a directory, whose advice would be to discard what is there.
 * @throws CaucusError `conflict`
 */
export function refuseInterrupted(root: string): void {
  const kept = setAsideIn(root);
  if (kept !== undefined) {
    throw new CaucusError(
      "conflict",
      `a recovery of ${root} seems to have been interrupted, and ${kept} may have the only copy of the data. Delete and move nothing, but run "caucus recover --data-dir ${shellWord(root)}", which puts the old data back and says how to go on`,
    );
  }
  const [own, stage] = [partsIn(root), join(root, STAGE)];
  if (own.includes("identity") || !existsSync(stage)) return;
  if (partsIn(stage).some((part) => own.includes(part))) return;
  throw new CaucusError(
    "conflict",
    `a restore or an import into ${root} is still running, or was interrupted and has left ${stage}. Keep the backup or the etcd that it was reading, and repeat it with an empty directory`,
  );
}

/** If the directory can't be read, opening it says why. */
function namesIn(root: string): readonly string[] {
  try {
    return readdirSync(root);
  } catch {
    return [];
  }
}
