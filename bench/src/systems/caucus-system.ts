/** Caucus as a system to measure: this build or another. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "@caucus/base/testing";
import {
  ask,
  type NodeProcess,
  ProcessCluster,
  type ProcessClusterOptions,
} from "@caucus/cli/testing";
import { targetOf } from "../load/http-load.ts";
import { batchWrite } from "../load/write-keys.ts";
import { startDistance } from "./distance.ts";
import type { Requests, System } from "./system.ts";
import { commandMs } from "./timed-command.ts";

const CAUCUS_REQUESTS: Requests = {
  write: (key, value) => ({
    method: "POST",
    path: "/api/write",
    body: JSON.stringify({ key, value }),
  }),
  batch: batchWrite,
  watch: (key) => ({ method: "GET", path: `/api/watch?prefix=${key}` }),
  linearizableRead: (key) => ({ method: "GET", path: `/api/consistent_read/${key}` }),
  localRead: (key) => ({ method: "GET", path: `/api/read/${key}` }),
};

/**
 * The `caucus` command of a built checkout, by default this one. It is the one that users install, since a checkout's
 * own first looks for changed sources. Releases before 0.11.0 have only their own.
 */
export function programIn(checkout: string = join(import.meta.dirname, "../../..")): string {
  const built = join(checkout, "dist/node_modules/@caucus/cli/bin/caucus.js");
  return existsSync(built) ? built : join(checkout, "packages/cli/bin/caucus.js");
}

export function ownName(): string {
  const manifest = new URL("../../package.json", import.meta.url);
  return `caucus ${(JSON.parse(readFileSync(manifest, "utf8")) as { version: string }).version}`;
}

/** `checkout` is another built checkout to run the nodes from. Default: this one. */
export async function startCaucus(
  name: string,
  checkout?: string,
  nodeOptions: readonly string[] = [],
  size = 3,
  flags: readonly string[] = [],
): Promise<System> {
  const build = { nodeOptions, size, flags, program: programIn(checkout) };
  const hasEtcd = checkout === undefined || existsSync(join(checkout, "packages/etcd"));
  if (!hasEtcd) return startCaucusWith(name, build);
  const ports = await freePorts(size);
  const formedBy = (addresses: readonly string[], place: number): string[] => [
    ...(size === 1 ? ["--bootstrap"] : ["--join", addresses.join()]),
    ...["--etcd-addr", `127.0.0.1:${ports[place]}`],
  ];
  return startCaucusWith(name, { ...build, formedBy }, ports);
}

/** Voters that are `roundTripMs` apart. */
export async function startDistantCaucus(
  name: string,
  checkout: string | undefined,
  size: number,
  roundTripMs: number,
): Promise<System> {
  const ports = await freePorts(2 * size);
  const [etcdPorts, publicPorts] = [ports.slice(0, size), ports.slice(size)];
  const listed = publicPorts.map((port) => `127.0.0.1:${port}`);
  let distance: Promise<() => void> | undefined;
  const formedBy = (addresses: readonly string[], place: number): string[] => {
    const ownPorts = addresses.map((address) => Number(address.split(":")[1]));
    distance ??= startDistance(ownPorts, publicPorts, roundTripMs);
    return [
      ...["--public-addr", `${listed[place]}`, "--join", listed.join()],
      ...["--etcd-addr", `127.0.0.1:${etcdPorts[place]}`],
    ];
  };
  const endDistance = async (): Promise<void> => (await distance)?.();
  const build = { program: programIn(checkout) };
  try {
    const system = await startCaucusWith(name, { ...build, size, formedBy }, etcdPorts);
    return { ...system, stop: () => system.stop().finally(endDistance) };
  } catch (error) {
    await endDistance();
    throw error;
  }
}

async function startCaucusWith(
  name: string,
  options: ProcessClusterOptions,
  etcdPorts: readonly number[] = [],
): Promise<System> {
  const beganMs = performance.now();
  const cluster = await ProcessCluster.start({
    ...options,
    ports: "shared",
    flags: ["--log-level", "warn", ...(options.flags ?? [])],
  });
  const startMs = performance.now() - beganMs;
  await Promise.all(cluster.nodes.map(completeReserve));
  const leader = await cluster.leader();
  const nodes = [leader, ...cluster.nodes.filter((node) => node !== leader)];
  return {
    name,
    startMs,
    requests: CAUCUS_REQUESTS,
    nodes: nodes.map((node) => ({
      ...targetOf(node),
      get pid(): number {
        return node.pid;
      },
      dataDirectory: node.dataDirectory,
      etcdPort: etcdPorts[node.label - 1],
    })),
    async restart(signal = "SIGTERM"): Promise<number> {
      await Promise.all(nodes.map((node) => node.kill(signal)));
      const endedMs = performance.now();
      await Promise.all(nodes.map((node) => node.start()));
      await cluster.ready();
      return performance.now() - endedMs;
    },
    processes: nodes,
    async addLearner(): Promise<number> {
      const [port = 0] = await freePorts(1);
      const flags = ["--join", leader.rpcAddress, "--etcd-addr", `127.0.0.1:${port}`];
      (await cluster.add({ label: cluster.nodes.length + 1, flags })).launch();
      return port;
    },
    restore: (file) => restore(cluster, leader, file),
    stop: () => cluster.stop(),
  };
}

async function restore(cluster: ProcessCluster, node: NodeProcess, file: string): Promise<number> {
  await Promise.all(cluster.running.map((each) => each.kill()));
  await rm(node.dataDirectory, { recursive: true });
  const storage = node.flags.find((_, at) => node.flags[at - 1] === "--storage") ?? "auto";
  const flags = ["--data-dir", node.dataDirectory, "--id", `${node.label}`, "--storage", storage];
  const ms = await commandMs(process.execPath, node.program, "restore", file, ...flags);
  await node.start();
  await cluster.ready();
  return ms;
}

/** A new node would write its reserve during its first 75 s, which slows every system on the disk. */
export async function completeReserve(node: NodeProcess): Promise<void> {
  const { body } = await ask(node, "/metrics/prometheus");
  const [, bytes] = /^caucus_disk_reserve_target_bytes (\d+)$/m.exec(String(body)) ?? [];
  if (bytes !== undefined)
    spawnSync("fallocate", ["-l", bytes, join(node.dataDirectory, "reserve")]);
}
