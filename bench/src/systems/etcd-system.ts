/** etcd through its HTTP gateway, if it is installed. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type EtcdMember,
  type EtcdProcess,
  etcdIdentity,
  eventually,
  freePorts,
  launchEtcd,
} from "@caucus/base/testing";
import { KEYS_PER_REQUEST } from "../load/write-keys.ts";
import { startDistance } from "./distance.ts";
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

/** With `roundTripMs`, the first members are that far apart. */
export async function startEtcdSystem(
  name: string,
  size = 3,
  roundTripMs = 0,
  furtherFlags: (member: EtcdMember) => readonly string[] = () => [],
): Promise<System> {
  const beganMs = performance.now();
  const directory = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  const ports = await freePorts(2 * size);
  const memberOf = (place: number, port?: number, peerPort?: number): EtcdMember => ({
    name: `n${place}`,
    dataDirectory: join(directory, `${place}`),
    clientUrl: `http://${HOST}:${port}`,
    peerUrl: `http://${HOST}:${peerPort}`,
  });
  const members = ports.slice(0, size).map((port, at) => memberOf(at, port, ports[size + at]));
  const ownPorts = roundTripMs > 0 ? await freePorts(size) : [];
  const endDistance = await startDistance(
    ownPorts,
    ports.slice(size, size + ownPorts.length),
    roundTripMs,
  );
  const listening = (place: number): string[] =>
    place in ownPorts ? ["--listen-peer-urls", `http://${HOST}:${ownPorts[place]}`] : [];
  const first = members[0] as EtcdMember;
  const launch = (member: EtcdMember, place: number): EtcdProcess =>
    // The log of etcd is long and contains nothing that belongs in the results.
    launchEtcd(
      member,
      members,
      [...flagsOf(place < size), ...listening(place), ...furtherFlags(member)],
      "ignore",
    );
  let running = members.map(launch);
  const end = (signal: NodeJS.Signals): Promise<unknown> =>
    Promise.all(running.map((each) => each.stop(signal)));
  const serving = async (sinceMs: number): Promise<number> => {
    for (const member of members) await untilServing(member, running);
    return performance.now() - sinceMs;
  };
  const restart = async (signal: NodeJS.Signals = "SIGTERM"): Promise<number> => {
    await end(signal);
    running = members.map(launch);
    return serving(performance.now());
  };
  const addLearner = async (): Promise<number> => {
    const [port = 0, peerPort] = await freePorts(2);
    const learner = memberOf(members.length, port, peerPort);
    const add = ["member", "add", learner.name, "--learner", "--peer-urls", learner.peerUrl];
    await commandMs("etcdctl", `--endpoints=${first.clientUrl}`, ...add);
    running.push(launch(learner, members.push(learner) - 1));
    return port;
  };
  const restore = async (file: string): Promise<number> => {
    await end("SIGKILL");
    await rm(first.dataDirectory, { recursive: true });
    members.length = 1;
    const identity = etcdIdentity(first, members);
    const ms = await commandMs("etcdctl", "snapshot", "restore", file, ...identity);
    await restart();
    return ms;
  };
  const stop = async (): Promise<void> => {
    await end("SIGKILL");
    endDistance();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    const startMs = await serving(beganMs);
    const leader = await leaderAmong(members.map(({ clientUrl }) => clientUrl));
    const places = [leader, ...[...members.keys()].filter((place) => place !== leader)];
    const nodes = places.map((place) => ({
      host: HOST,
      port: ports[place] as number,
      dataDirectory: (members[place] as EtcdMember).dataDirectory,
      etcdPort: ports[place],
      get pid(): number {
        return running[place]?.child.pid as number;
      },
    }));
    const requests = REQUESTS;
    return { name, startMs, isCompiled: true, requests, nodes, restart, addLearner, restore, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Fails at once if any member has ended, since the others may wait for it. */
async function untilServing({ clientUrl }: EtcdMember, all: readonly EtcdProcess[]): Promise<void> {
  const ended = (): EtcdProcess | undefined => all.find(({ child }) => child.exitCode !== null);
  const isOver = async (): Promise<boolean> => ended() !== undefined || isHealthy(clientUrl);
  await eventually(`${clientUrl} serves`, isOver, START_TIMEOUT_MS);
  const child = ended()?.child;
  if (child !== undefined)
    throw new Error(`${child.spawnargs.join(" ")} has ended with code ${child.exitCode}`);
}

function flagsOf(isFounder: boolean): string[] {
  return [
    ...["--initial-cluster-state", isFounder ? "new" : "existing"],
    ...["--max-txn-ops", `${KEYS_PER_REQUEST}`, "--quota-backend-bytes", `${QUOTA_BYTES}`],
  ];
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
