/** What operators leave in the sample since 0.6.0: a zone, a standby, a throttle and an interrupted revert. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "@caucus/base/testing";
import { clusterView, type NodeProcess, type ProcessCluster } from "@caucus/cli/testing";
import { run } from "./releases.ts";

export interface Operations {
  /** The arguments of a revert whose plan is in `plans/`. It has put back two of the three keys below `undo/`. */
  readonly revert: readonly string[];
}

/** Starts the first node. A member corrects its own record when it starts, so it always gets the same zone. */
export function formedInZone(): readonly string[] {
  return ["--bootstrap", "--zone", "near"];
}

/** Runs a command as root against the first node. */
export function caucus(cluster: ProcessCluster, ...args: readonly string[]): Promise<string> {
  const { apiAddress, program } = cluster.node(1);
  const access = ["--endpoint", apiAddress, "--secret-file", cluster.secretFile];
  return run(process.execPath, [program, ...args, ...access, "--timeout-ms=60000"]);
}

/** Writes `plans/` and `standby/` into `folder`. */
export async function writeOperations(
  cluster: ProcessCluster,
  folder: string,
): Promise<Operations> {
  await caucus(cluster, "throttle", "set", "token:worker", "--rate", "500");
  await caucus(cluster, "cluster", "policy", "--hand-over", "off");
  const standby = await startStandby(cluster, folder);
  const revert = await interruptRevert(cluster, join(folder, "plans"));
  await standby.kill("SIGKILL");
  return { revert };
}

/** Resolves once the second node is a standby of the first. */
export async function startStandby(cluster: ProcessCluster, folder: string): Promise<NodeProcess> {
  const standby = await cluster.add({
    label: 2,
    dataDirectory: join(folder, "standby"),
    flags: ["--standby", "--zone", "far", "--join", cluster.node(1).rpcAddress],
  });
  await standby.start();
  await cluster.ready();
  await eventually("the standby knows both zones", () => assertPlacements(standby));
  return standby;
}

export async function assertPlacements(node: NodeProcess): Promise<void> {
  const { members } = await clusterView(node);
  assert.deepEqual(
    members.map(({ is_standby, role, zone }) => [zone, role, is_standby]),
    [
      ["near", "voter", undefined],
      ["far", "learner", true],
    ],
  );
}

/** A quota stops the revert at the same key in each run. */
async function interruptRevert(cluster: ProcessCluster, plans: string): Promise<string[]> {
  for (const name of ["a", "b", "c"]) await caucus(cluster, "kv", "put", `undo/${name}`, name);
  const { revision } = JSON.parse(await caucus(cluster, "kv", "retention", "--json"));
  await caucus(cluster, "kv", "delete", "--prefix", "undo/");
  await caucus(cluster, "auth", "quota", "set", "undo/", "--keys-max", "2");
  const revert = ["kv", "revert", "undo/", "--to", `${revision}`, "--one-by-one", "--yes"];
  await assert.rejects(caucus(cluster, ...revert, "--plan-dir", plans), /2 of 3 keys are done/);
  await caucus(cluster, "auth", "quota", "set", "undo/", "--keys-max", "3");
  return revert;
}
