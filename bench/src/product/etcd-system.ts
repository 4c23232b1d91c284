/** etcd through its HTTP gateway, if it is installed. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { KEYS_PER_REQUEST } from "../write-keys.ts";
import type { Requests, System } from "./system.ts";

const HOST = "127.0.0.1";
/** The largest that etcd recommends. */
const QUOTA_BYTES: number = 8 * 1_024 ** 3;

export const base64 = (text: string): string => Buffer.from(text).toString("base64");

const REQUESTS: Requests = {
  write: (key, value) => post("/v3/kv/put", { key: base64(key), value: base64(value) }),
  batch: (pairs) =>
    post("/v3/kv/txn", {
      success: pairs.map(({ key, value }) => ({
        request_put: { key: base64(key), value: base64(value) },
      })),
    }),
  watch: (key) => post("/v3/watch", { create_request: { key: base64(key) } }),
  linearizableRead: (key) => post("/v3/kv/range", { key: base64(key) }),
  localRead: (key) => post("/v3/kv/range", { key: base64(key), serializable: true }),
};

export function post(path: string, body: object): ReturnType<Requests["write"]> {
  return { method: "POST", path, body: JSON.stringify(body) };
}

export async function startEtcd(name: string, size = 3): Promise<System> {
  const beganMs = performance.now();
  const directory = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  const ports = await freePorts(2 * size);
  const clients = ports.slice(0, size).map((port) => `http://${HOST}:${port}`);
  const peers = ports.slice(size).map((port) => `http://${HOST}:${port}`);
  const initial = peers.map((peer, place) => `n${place}=${peer}`).join(",");
  const launch = (peer: string, place: number): ChildProcess => {
    const client = clients[place] as string;
    const options = [
      ...["--name", `n${place}`, "--data-dir", join(directory, `${place}`)],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ...["--listen-client-urls", client, "--advertise-client-urls", client],
      ...["--initial-cluster", initial, "--initial-cluster-state", "new"],
      ...["--max-txn-ops", `${KEYS_PER_REQUEST}`, "--quota-backend-bytes", `${QUOTA_BYTES}`],
    ];
    // The log of etcd is long and contains nothing that belongs in the results.
    return spawn("etcd", options, { stdio: "ignore" });
  };
  let children = peers.map(launch);
  const serving = async (sinceMs: number): Promise<number> => {
    for (const client of clients) await eventually(`${client} serves`, () => isHealthy(client));
    return performance.now() - sinceMs;
  };
  const restart = async (): Promise<number> => {
    await Promise.all(children.map((child) => end(child, "SIGTERM")));
    children = peers.map(launch);
    return serving(performance.now());
  };
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => end(child, "SIGKILL")));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    const startMs = await serving(beganMs);
    const leader = await leaderAmong(clients);
    const places = [leader, ...[...peers.keys()].filter((place) => place !== leader)];
    const nodes = places.map((place) => ({
      host: HOST,
      port: ports[place] as number,
      etcdPort: ports[place],
      get pid(): number {
        return children[place]?.pid as number;
      },
    }));
    return { name, startMs, isCompiled: true, requests: REQUESTS, nodes, restart, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function isHealthy(client: string): Promise<boolean> {
  const answer = await fetch(`${client}/health`).catch(() => undefined);
  return ((await answer?.json()) as { health?: string } | undefined)?.health === "true";
}

async function leaderAmong(clients: readonly string[]): Promise<number> {
  for (const [place, client] of clients.entries()) {
    const answer = await fetch(`${client}/v3/maintenance/status`, { method: "POST", body: "{}" });
    const status = (await answer.json()) as { header: { member_id: string }; leader: string };
    if (status.leader === status.header.member_id) return place;
  }
  throw new Error("no member of etcd says that it leads");
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, "exit");
  child.kill(signal);
  await exited;
}
