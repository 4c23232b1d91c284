/** etcd through its HTTP gateway, if it is installed. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { KEYS_PER_REQUEST } from "../load/write-keys.ts";
import type { Requests, System } from "./system.ts";
import { commandMs } from "./timed-command.ts";

const HOST = "127.0.0.1";
/** The largest that etcd recommends. */
const QUOTA_BYTES: number = 8 * 1_024 ** 3;
/** etcd reads its whole database when it starts. */
const START_TIMEOUT_MS = 600_000;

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
  const dataOf = (place: number): string => join(directory, `${place}`);
  const launch = (peer: string, place: number): ChildProcess =>
    launchMember(
      identityOf(peers, place, dataOf(place)),
      peer,
      clients[place] as string,
      place < size,
    );
  let children = peers.map(launch);
  const serving = async (sinceMs: number): Promise<number> => {
    for (const client of clients)
      await eventually(`${client} serves`, () => isHealthy(client), START_TIMEOUT_MS);
    return performance.now() - sinceMs;
  };
  const restart = async (signal: NodeJS.Signals = "SIGTERM"): Promise<number> => {
    await Promise.all(children.map((child) => end(child, signal)));
    children = peers.map(launch);
    return serving(performance.now());
  };
  const addLearner = async (): Promise<number> => {
    const [port = 0, peerPort] = await freePorts(2);
    const peer = `http://${HOST}:${peerPort}`;
    const add = ["member", "add", `n${peers.length}`, "--learner", "--peer-urls", peer];
    await commandMs("etcdctl", `--endpoints=${clients[0]}`, ...add);
    clients.push(`http://${HOST}:${port}`);
    children.push(launch(peer, peers.push(peer) - 1));
    return port;
  };
  const restore = async (file: string): Promise<number> => {
    await Promise.all(children.map((child) => end(child, "SIGKILL")));
    await rm(dataOf(0), { recursive: true });
    for (const addresses of [peers, clients]) addresses.length = 1;
    const identity = identityOf(peers, 0, dataOf(0));
    const ms = await commandMs("etcdctl", "snapshot", "restore", file, ...identity);
    await restart();
    return ms;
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
      dataDirectory: dataOf(place),
      etcdPort: ports[place],
      get pid(): number {
        return children[place]?.pid as number;
      },
    }));
    const requests = REQUESTS;
    return { name, startMs, isCompiled: true, requests, nodes, restart, addLearner, restore, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** The flags that `etcd` and `etcdctl snapshot restore` share. */
function identityOf(peers: readonly string[], place: number, dataDirectory: string): string[] {
  return [
    ...["--name", `n${place}`, "--data-dir", dataDirectory],
    ...["--initial-advertise-peer-urls", peers[place] as string],
    ...["--initial-cluster", peers.map((peer, at) => `n${at}=${peer}`).join()],
  ];
}

function launchMember(
  identity: readonly string[],
  peer: string,
  client: string,
  isFounder: boolean,
): ChildProcess {
  const options = [
    ...identity,
    ...["--listen-peer-urls", peer, "--initial-cluster-state", isFounder ? "new" : "existing"],
    ...["--listen-client-urls", client, "--advertise-client-urls", client],
    ...["--max-txn-ops", `${KEYS_PER_REQUEST}`, "--quota-backend-bytes", `${QUOTA_BYTES}`],
  ];
  // The log of etcd is long and contains nothing that belongs in the results.
  return spawn("etcd", options, { stdio: "ignore" });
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
