/** `npm run bench fleet`: three real members, with thousands of agents that don't gossip. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Agent } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually, freePorts } from "@caucus/base/testing";
import { type AgentProcess, type Endpoint, metric, RegistryCluster } from "@caucus/cli/testing";
import { tuneCollector } from "@caucus/cli-base/process";
import { ConsulApi } from "@caucus/e2e/testing";
import { FLEET_RENEW_EVERY_MS } from "@caucus/registry";
import { createSecret, NodeSecurity } from "@caucus/security";
import { usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { peakMegabytes, processorMs } from "../systems/process-usage.ts";
import { askDns } from "./dns-client.ts";
import { inParallel } from "./fleet.ts";
import { FleetAgent } from "./fleet-agent.ts";
import { registering, typicalInstance } from "./simulated-agent.ts";

const INSTANCES = 5;
const STARTING_MAX = 32;
const REST_MS = 20_000;
/** Longer than the silence after which an agent is down. */
const VERDICT_MS = 25_000;
const TIMEOUT_MS = 600_000;

type Figures = Readonly<Record<string, number>>;

interface Scene {
  readonly cluster: RegistryCluster;
  readonly fleet: readonly FleetAgent[];
  readonly real: { readonly process: AgentProcess; readonly dnsPort: number }[];
  readonly consulAt: (node: Endpoint) => ConsulApi;
}

export async function benchFleet(args: readonly string[]): Promise<void> {
  const options = {
    agents: { type: "string", default: "500,5000" },
    secret: { type: "boolean", default: false },
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const sizes = values.agents.split(",").map(Number);
  if (!sizes.every((size) => Number.isInteger(size) && size >= 10 && size <= 14_000))
    throw usageError(`--agents must list integers from 10 to 14000, not "${values.agents}"`);
  tuneCollector();
  const runs: Figures[] = [];
  for (const size of sizes) runs.push(await measure(size, values.secret));
  const text = (figure = Number.NaN): string => Number(figure.toPrecision(3)).toLocaleString("en");
  printTable(
    [
      values.secret ? "agents, with a secret" : "agents",
      ...sizes.map((size) => size.toLocaleString("en")),
    ],
    Object.keys(runs[0] ?? {}).map((name) => [name, ...runs.map((run) => text(run[name]))]),
  );
}

async function measure(size: number, hasSecret: boolean): Promise<Figures> {
  const secret = hasSecret ? createSecret() : undefined;
  await using cluster = await RegistryCluster.start({ size: 3, ...(secret && { secret }) });
  const rights = ["registry:node", "register,discover=*", "write=*"];
  const access = {
    seeds: cluster.members.nodes.map(({ apiAddress }) => apiAddress),
    security: secret ? await NodeSecurity.create({ ring: [secret], hosts: [] }) : undefined,
    token: secret && (await cluster.token("fleet", ...rights)),
  };
  const fleet = Array.from({ length: size }, (_, number) => new FleetAgent(number, access));
  const headers = access.token ? { authorization: `Bearer ${access.token}` } : {};
  const connections = new (secret ? TlsAgent : Agent)({ keepAlive: true });
  const consulAt = (node: Endpoint): ConsulApi =>
    new ConsulApi(node, headers, "label" in node && connections);
  const scene: Scene = { cluster, fleet, real: [], consulAt };
  const figures = {};
  try {
    await fill(scene);
    await addRealAgents(scene, secret ? ["--dns-role", "fleet"] : []);
    for (const step of [firstLoads, rest, failedCheck, faults]) {
      const found = await step(scene);
      console.error(size, found);
      Object.assign(figures, found);
    }
    return figures;
  } finally {
    for (const agent of fleet) agent.stop();
    connections.destroy();
  }
}

/** Each agent gets a session that ends if its node is ever marked down. */
async function fill({ cluster, consulAt, fleet }: Scene): Promise<void> {
  const member = consulAt(cluster.members.node(1));
  let position = await eventually("the members take agents", () => fleet[0]?.connect());
  const start = async ([number, agent]: [number, FleetAgent]): Promise<void> => {
    const { link, name } = agent;
    position = await agent.connect(position);
    await agent.claim();
    const instances = Array.from({ length: INSTANCES }, (_, at) =>
      typicalInstance(INSTANCES * number + at),
    );
    await Promise.all(instances.map((each) => link.write(registering(name, each))));
    await member.ok("PUT session/create", { Node: name });
    void sleep(Math.random() * FLEET_RENEW_EVERY_MS).then(() => agent.keepRenewing());
  };
  await inParallel([...fleet.entries()], start, STARTING_MAX);
}

async function addRealAgents(
  { cluster, consulAt, real }: Scene,
  flags: readonly string[],
): Promise<void> {
  for (const [at, dnsPort] of (await freePorts(3)).entries()) {
    const process = await cluster.addAgent(`real-${at}`, [
      "--no-gossip",
      "--dns-addr",
      `127.0.0.1:${dnsPort}`,
      ...flags,
    ]);
    real.push({ process, dnsPort });
    for (let number = 0; number < INSTANCES; number++) {
      const service = { Name: `real-${at}-${number}`, Check: { TTL: "24h", Status: "passing" } };
      await eventually("a real agent registers", () => consulAt(process).register(service));
    }
    await consulAt(process).ok("PUT session/create", {});
  }
}

async function firstLoads(scene: Scene): Promise<Figures> {
  const { bytes, cpuMs, ms } = await costOf(scene, async () => {
    for (const agent of scene.fleet) void agent.follow();
    await until(() => scene.fleet.every(({ index }) => index > 0));
  });
  return {
    "all load their first copy at once, s": ms / 1_000,
    "meanwhile: processor time of the busiest member, s": cpuMs / 1_000,
    "meanwhile: an agent's traffic, kB": bytes / 1_000,
  };
}

async function rest(scene: Scene): Promise<Figures> {
  // The first long polls end after half a minute, and belong to the cost.
  await sleep(30_000);
  const { bytes, cpuMs, ms } = await costOf(scene, () => sleep(REST_MS));
  return {
    "at rest: the busiest member, cores": cpuMs / ms,
    "at rest: an agent's traffic, bytes a second": (1_000 * bytes) / ms,
    "peak memory of a member, MB": Math.max(
      ...scene.cluster.members.nodes.map(({ pid }) => peakMegabytes(pid)),
    ),
    "peak memory of a real agent, MB": Math.max(
      ...scene.real.map(({ process }) => peakMegabytes(process.pid)),
    ),
  };
}

async function failedCheck({ consulAt, fleet, real }: Scene): Promise<Figures> {
  const timesMs: number[] = [];
  for (const [at, { process }] of real.entries()) {
    const service = `real-${at}-0`;
    const answer = (records: number): Promise<unknown> =>
      Promise.all(
        real.map(({ dnsPort }) =>
          until(async () => {
            const found = await askDns(dnsPort, service, 5_000);
            return found.records === records && /NOERROR|NXDOMAIN/.test(found.code);
          }),
        ),
      );
    await answer(1);
    const [beganMs, before] = [performance.now(), Math.max(...fleet.map(({ index }) => index))];
    await consulAt(process).ok(`PUT agent/check/fail/service:${service}`);
    await Promise.all([answer(0), until(() => fleet.every(({ index }) => index > before))]);
    timesMs.push(performance.now() - beganMs);
    await sleep(2_000);
  }
  return { "a failed check has reached every agent, s": medianOf(timesMs) / 1_000 };
}

async function faults({ cluster: { members }, consulAt, fleet, real }: Scene): Promise<Figures> {
  const member = consulAt(members.node(1));
  const leader = await members.leader();
  await leader.kill();
  await sleep(VERDICT_MS);
  for (const node of [leader, ...members.nodes]) {
    if (members.running.includes(node)) await node.kill("SIGTERM");
    await node.start();
    await members.ready();
  }
  await sleep(VERDICT_MS);
  const sessions = await member.ok<{ Node: string }[]>("session/list");
  const lost = fleet.length + real.length - new Set(sessions.map(({ Node }) => Node)).size;
  if (lost > 0) process.exitCode = 1;
  const killedMs = performance.now();
  await real[0]?.process.kill();
  await until(async () => (await member.ids("real-0-1?passing")).length === 0);
  const noticedMs = performance.now() - killedMs;
  const counts = members.nodes.map((node) =>
    metric(node, 'caucus_http_relayed_calls{kind="wait"}'),
  );
  return {
    "the leader is killed, then all members restart in turn: agents that were marked down or lost a session":
      lost,
    "the longest time without a renewal in the whole run, s":
      Math.max(...fleet.map((each) => each.longestGapMs)) / 1_000,
    "a killed agent is marked down, s": noticedMs / 1_000,
    "agents at the busiest member by then": Math.max(...(await Promise.all(counts))),
  };
}

/** `bytes` are those of one simulated agent in both directions, without the headers of TCP and IP. */
async function costOf(
  { cluster, fleet }: Scene,
  work: () => Promise<unknown>,
): Promise<{ ms: number; cpuMs: number; bytes: number }> {
  const used = (): number[] => cluster.members.nodes.map(({ pid }) => processorMs(pid));
  const moved = (): number =>
    [...readFileSync("/proc/self/io", "utf8").matchAll(/^[rw]char: (\d+)/gm)].reduce(
      (sum, [, bytes]) => sum + Number(bytes),
      0,
    );
  const [beganMs, usedMs, bytes] = [performance.now(), used(), moved()];
  await work();
  return {
    ms: performance.now() - beganMs,
    cpuMs: Math.max(...used().map((ms, at) => ms - (usedMs[at] as number))),
    bytes: (moved() - bytes) / fleet.length,
  };
}

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + TIMEOUT_MS; !(await holds()); await sleep(20))
    assert.ok(performance.now() < endMs, `timed out: ${holds}`);
}
