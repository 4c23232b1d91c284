/** `npm run bench kubernetes`: the requests of a real API server, and its start on a store full of pods. */
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtemp, mkdtempDisposable } from "node:fs/promises";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { assert } from "@caucus/base";
import { freePorts, installed, type SlowLink, startSlowLink } from "@caucus/base/testing";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { KvClient, transactionOf } from "../etcd-client/kv-client.ts";
import { readCount, usageError } from "../product/product-options.ts";
import { quiet } from "../product/rounds.ts";
import {
  compareDistant,
  type DistantTrial,
  meanWaitMs,
  type WaitsMs,
} from "../runs/distant-runs.ts";
import { compareFresh, RUN_OPTIONS, readRows, type Turn } from "../runs/fresh-runs.ts";
import type { System } from "../systems/system.ts";
import { ApiServer } from "./api-server.ts";
import { POD, POD_NAME, POD_STATUS } from "./sample-pod.ts";

const NAMESPACE = "/api/v1/namespaces/default";
const MAPS = `${NAMESPACE}/configmaps`;
const REQUESTS = { objects: 2_000, clients: 16 } as const;
const PUTS_PER_TRANSACTION = 100;

export async function benchKubernetes(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      pods: { type: "string", default: "20000" },
      "round-trip-ms": { type: "string", default: "10" },
      calls: { type: "string", default: "300" },
      rows: { type: "string" },
      ...RUN_OPTIONS,
    },
  });
  const pods = readCount("--pods", values.pods, 1_000_000);
  const rows = readRows(["apart", "requests", "start"], values.rows);
  const trial: DistantTrial = {
    members: 3,
    roundTripMs: readCount("--round-trip-ms", values["round-trip-ms"], 200),
    calls: readCount("--calls", values.calls, 10_000),
  };
  const program = installed("kube-apiserver");
  if (program === undefined) throw usageError("this bench needs kube-apiserver on the PATH");
  const addresses = Object.values(networkInterfaces()).flat();
  if (!addresses.every((address) => address?.internal)) return repeatWithOnlyLoopback();
  const version = spawnSync(program, ["--version"], { encoding: "utf8" }).stdout.trim();
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-kubernetes-"));
  const folder = temporary.path;
    if (rows.includes("apart")) {
      const title = `${version} beside a follower, with all three endpoints`;
      await compareDistant(title, values, trial, (all) =>
        measureApart(all, trial, program, folder),
      );
    }
    if (rows.every((row) => row === "apart")) return;
    await compareFresh(`${version}, ${pods.toLocaleString("en")} pods`, values, async (turn) => {
      if (rows.includes("requests"))
        await turn.withSystem(3, (system) => measureRequests(turn, system, program, folder));
      if (rows.includes("start"))
        await turn.withSystem(1, (system) => measure(turn, system, { folder, pods, program }));
    });
}

/** Runs this command again in namespaces from which nothing can dial out, and nothing survives it. */
function repeatWithOnlyLoopback(): void {
  const script = 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && "$@"; exit';
  const unshare = ["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"];
  const command = ["sh", "-c", script, "sh", ...process.argv];
  const { error, status } = spawnSync("unshare", [...unshare, ...command], { stdio: "inherit" });
  if (error !== undefined)
    throw usageError(`this bench needs Linux with unshare: ${error.message}`);
  process.exitCode = status ?? 1;
}

type Requests = Readonly<Record<string, (server: ApiServer, name: string) => Promise<Buffer>>>;

/** Creates, updates and gets ConfigMaps of 1 kB, as `kubectl` and controllers do. */
const MAP_REQUESTS: Requests = {
  creates: (server, name) => server.send("POST", MAPS, mapOf(name, "a")),
  updates: (server, name) => server.send("PUT", `${MAPS}/${name}`, mapOf(name, "b")),
  gets: (server, name) => server.send("GET", `${MAPS}/${name}`),
};

function mapOf(name: string, text: string): object {
  return { metadata: { name }, data: { text: text.repeat(1_000) } };
}

/** Each system has an API server in the zone of a follower, so the other two members are apart from it too. */
async function measureApart(
  systems: readonly System[],
  trial: DistantTrial,
  program: string,
  folder: string,
): Promise<WaitsMs> {
  const links: SlowLink[] = [];
  const servers: ApiServer[] = [];
  try {
    for (const { nodes } of systems) {
      const [leader = 0, near = 0, far = 0] = nodes.map(({ etcdPort }) => etcdPort);
      for (const port of [leader, far])
        links.push(await startSlowLink(port, trial.roundTripMs / 2));
      const [port = 0] = await freePorts(1);
      const etcdPorts = [near, ...links.slice(-2).map((link) => link.port)];
      const server = new ApiServer(
        program,
        await mkdtemp(join(folder, "server-")),
        port,
        etcdPorts,
      );
      servers.push(server);
      await server.until("GET", "/readyz");
      await server.until("GET", NAMESPACE);
    }
    const waitsMs: WaitsMs = new Map();
    for (const [kind, request] of Object.entries(MAP_REQUESTS)) {
      const time = (server: ApiServer): Promise<number> =>
        meanWaitMs((at) => request(server, `map-${at}`), trial);
      waitsMs.set(`${kind} of one client`, await Promise.all(servers.map(time)));
    }
    return waitsMs;
  } finally {
    await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()));
    for (const link of links) link.close();
  }
}

async function measureRequests(
  turn: Turn,
  system: System,
  program: string,
  folder: string,
): Promise<void> {
  const [port = 0] = await freePorts(1);
  const etcdPorts = system.nodes.map(({ etcdPort = 0 }) => etcdPort);
  await using server = new ApiServer(program, folder, port, etcdPorts);
  await server.until("GET", "/readyz");
  await server.until("GET", NAMESPACE);
  for (const [kind, request] of Object.entries(MAP_REQUESTS)) {
    let next = 0;
    const loop = async (): Promise<void> => {
      while (next < REQUESTS.objects) await request(server, `map-${next++}`);
    };
    await turn.measure(system, `2,000 ${kind} of 16 clients on three members, ms`, () =>
      Promise.all(Array.from({ length: REQUESTS.clients }, loop)),
    );
  }
}

async function measure(
  turn: Turn,
  system: System,
  { folder, pods, program }: { folder: string; pods: number; program: string },
): Promise<void> {
  const [port = 0] = await freePorts(1);
  const etcdPort = system.nodes[0]?.etcdPort ?? 0;
  {
    await using first = new ApiServer(program, folder, port, [etcdPort]);
    await first.until("GET", "/readyz");
    await first.until("POST", `${NAMESPACE}/serviceaccounts`, { metadata: { name: "default" } });
    await first.until("POST", `${NAMESPACE}/pods`, POD);
    await first.until("PATCH", `${NAMESPACE}/pods/${POD_NAME}/status`, POD_STATUS);
  }
  turn.note("bytes of a stored pod", await copyPod(etcdPort, pods));
  await quiet(system);
  await using server = new ApiServer(program, folder, port, [etcdPort]);
  // The server refuses a list without a limit until its watch cache is filled.
  const listed = async (): Promise<number> => {
    const { body, ms } = await server.until("GET", "/api/v1/pods?resourceVersion=0");
    let items = 0;
    // Four magic bytes precede an envelope, whose field 2 is the list.
    new Fields().read(new Fields().read(body.subarray(4)).bytes(2), (field) => {
      if (field === 2) items++;
    });
    assert(items === pods, `the list has ${items} pods, not ${pods}`);
    return ms;
  };
  const ready = async (): Promise<number> => (await server.until("GET", "/readyz")).ms;
  const rows = {
    "from the start of an API server until /readyz succeeds, ms": ready,
    "until it has listed all pods from its watch cache, ms": listed,
  };
  // The rows are measured together, and are printed in this order whichever ends first.
  for (const title of Object.keys(rows)) turn.note(title, Number.NaN);
  await Promise.all(Object.entries(rows).map(([title, body]) => turn.measure(system, title, body)));
}

/** Copies the stored pod under other names and uids of the same length. Returns its size. */
async function copyPod(etcdPort: number, pods: number): Promise<number> {
  using client = new KvClient(etcdPort);
  const keyOf = (name: string): string => `/registry/pods/default/${name}`;
  const record = new Fields().within(await client.ask("Range", message(keyOf(POD_NAME))), 2);
  const stored = Buffer.from(record.bytes(5));
  const uidAt = stored.toString("latin1").search(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/);
  const copy = (pod: number): Buffer => {
    const name = POD_NAME.slice(0, -String(pod).length) + pod;
    const value = Buffer.from(stored);
    value.write(name, stored.indexOf(POD_NAME));
    value.write(randomUUID(), uidAt);
    return message(keyOf(name), value);
  };
  for (let next = 1; next < pods; ) {
    const length = Math.min(PUTS_PER_TRANSACTION, pods - next);
    await client.call("Txn", transactionOf(Array.from({ length }, () => copy(next++))));
  }
  return stored.length;
}
