import { randomBytes } from "node:crypto";
import { rm, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { CaucusError } from "@caucus/base";
import { syncDirectory } from "@caucus/base/private-files";
import { replaceFile } from "../atomic-file.ts";
import { dataDirectory } from "../data-directory.ts";
import { newFence } from "../fence/fence.ts";
import { FenceSlots } from "../fence/fence-slots.ts";
import { encodeIdentity, newIdentity, type StoredIdentity } from "../identity.ts";
import { readIdentityFile } from "../identity-file.ts";
import { refuseInterrupted } from "../interrupted-staging.ts";
import { chooseEngine, openDatabase } from "./engines.ts";

/**
 * Removes the log and state of a stopped member, for `caucus rejoin --discard-data`. The member
 * keeps its label but gets a new key, so the other members treat it as new. Returns the label, or
 * undefined if the identity was unreadable; the next start then creates a new identity.
 *
 * `remember` returns the bootstrap promise that the new identity starts with. Files that do not
 * belong to storage are kept. Rejects with `conflict` if a process is using the directory, and with
 * `not_found` if there is no such directory. After an interruption, call it again.
 */
export async function discardStorage(
  root: string,
  remember: (identity: StoredIdentity) => string | undefined = () => undefined,
): Promise<{ readonly label: number | undefined }> {
  const directory = dataDirectory(resolve(root));
  if (!(await stat(directory.root).catch(() => undefined))?.isDirectory()) {
    throw new CaucusError("not_found", `the data directory ${directory.root} does not exist`);
  }
  refuseInterrupted(directory.root);
  await refuseWhileRunning(directory.root);
  const identity = await readIdentityFile(directory.identity).catch(() => undefined);
  await rm(directory.database, { recursive: true, force: true });
  if (identity === undefined) {
    await rm(directory.identity, { force: true });
    await rm(directory.fence, { force: true });
    await syncDirectory(directory.root);
    return { label: undefined };
  }
  const memberKey = randomBytes(16).toString("hex");
  await replaceFile(directory.fence, FenceSlots.create(newFence(memberKey)).file);
  const renewed = { ...newIdentity(memberKey, identity.label), promise: remember(identity) };
  await replaceFile(directory.identity, encodeIdentity(renewed));
  return { label: identity.label };
}

/**
 * Throws if another process has locked the directory. A damaged database is no obstacle, because
 * it is about to be removed.
 */
async function refuseWhileRunning(root: string): Promise<void> {
  const directory = dataDirectory(root);
  try {
    const database = await openDatabase(await chooseEngine(root, "auto"), directory);
    await database.close();
  } catch (error) {
    const { code, reason } = CaucusError.from(error);
    if (reason === "directory_in_use" || code === "unsupported") throw error;
  }
}
