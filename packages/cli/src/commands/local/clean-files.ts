import { closeSync, existsSync, lstatSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ExitError } from "@caucus/cli-base";
import { whyNotListen } from "@caucus/cli-base/process";
import { type LocalNode, openLog } from "./cluster-directory.ts";
import type { NodeConf } from "./node-conf.ts";
import { processStateOf, removePid } from "./node-pid.ts";

/** Removes the logs of stopped nodes and empties those of running ones; returns their paths. */
export function cleanLogs(nodes: readonly LocalNode[]): readonly string[] {
  const cleaned: string[] = [];
  for (const node of nodes) {
    if (!existsSync(node.logPath)) continue;
    // A running node keeps writing to the open file. If the file were deleted, those lines would be
    // lost.
    if (processStateOf(node).kind === "running") closeSync(openLog(node, "empty"));
    else rmSync(node.logPath);
    cleaned.push(node.shownLog);
  }
  return cleaned;
}

/**
 * Removes the data directories of the nodes and returns their paths. If a node is running, or one
 * of the directories does not belong to a node, rejects with ExitError before removing anything.
 */
export async function cleanData(confs: readonly NodeConf[]): Promise<readonly string[]> {
  for (const { node } of confs) {
    const state = processStateOf(node);
    if (state.kind !== "running") continue;
    const message = `Node ${node.name} is running (PID: ${state.pid}); stop it first. Nothing was removed`;
    throw new ExitError("usage", message);
  }
  // Loaded only here, because it takes longer than most commands of `caucus cluster`.
  const { isDataDirectory } = await import("@caucus/node");
  const present: (NodeConf & { readonly dataDir: string })[] = [];
  for (const conf of confs) {
    const { dataDir, node } = conf;
    if (dataDir === undefined || !existsSync(dataDir)) continue;
    if (!isDataDirectory(dataDir)) {
      const message = `${dataDir}, set in ${node.shownConf}, is not the data directory of a node. Nothing was removed`;
      throw new ExitError("storage", message);
    }
    await refuseUsedAddress(conf);
    present.push({ ...conf, dataDir });
  }
  for (const { dataDir, node } of present) {
    removeData(dataDir);
    removePid(node);
  }
  return present.map(({ dataDir }) => dataDir);
}

/** Two configuration files may name the same directory, so the directory may already be gone. */
function removeData(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) {
    rmSync(path, { recursive: true, force: true });
    return;
  }
  // Keep the symbolic link, so that new data goes to the same place. Empty the directory that it
  // points to, because removing only the link would leave the old data there.
  for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true, force: true });
}

/** A node started in a terminal has no pid file, but its address is in use. */
async function refuseUsedAddress({ addresses, node }: NodeConf): Promise<void> {
  const why = await whyNotListen({ address: addresses.rpc, protocol: "tcp" });
  if (why !== "EADDRINUSE") return;
  const message = `${addresses.rpc}, set in ${node.shownConf}, is in use, so the node may be running without a PID file; stop it first. Nothing was removed`;
  throw new ExitError("addressInUse", message);
}
