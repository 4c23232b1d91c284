/** `npm run bench -- registry-scale`: what a registry costs, and one with ten times the instances. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { eventually } from "@caucus/base/testing";
import type { AgentProcess } from "@caucus/cli/testing";
import { REGISTRY_LIMITS } from "@caucus/registry";
import { usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { processorMicros, residentMegabytes } from "../systems/process-usage.ts";
import { Fleet } from "./fleet.ts";

const LOADS = 5;
const CHANGES = 10;

type Figures = Readonly<Record<string, number>>;

export async function benchRegistryScale(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      instances: { type: "string", default: "5000" },
      "per-agent": { type: "string", default: "250" },
      seconds: { type: "string", default: "20" },
    },
  });
  const integer = (name: keyof typeof values, min: number, max: number): number => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw usageError(`--${name} must be an integer from ${min} to ${max}, not "${values[name]}"`);
  };
  const instances = integer("instances", 2_000, REGISTRY_LIMITS.instances / 10);
  const perAgent = integer("per-agent", 20, REGISTRY_LIMITS.instancesOfNode);
  const restMs = 1_000 * integer("seconds", 1, 3_600);
  const fleet = await Fleet.start();
  try {
    const agent = await fleet.cluster.addAgent("real", ["--log-level", "warn"]);
    const term = await fleet.highest("caucus_raft_term");
    const at = async (size: number): Promise<Figures> => {
      console.error(`registering ${size} instances`);
      await fleet.growTo(size, perAgent);
      return await measure(fleet, agent, restMs);
    };
    const [small, large] = [await at(instances), await at(10 * instances)];
    printTable(
      ["", "small", "large", "ratio"],
      Object.entries(small).map(([name, figure]) => {
        const other = large[name] as number;
        return [name, text(figure), text(other), figure === 0 ? "–" : (other / figure).toFixed(1)];
      }),
    );
    console.log(`\nTerms lost: ${(await fleet.highest("caucus_raft_term")) - term}.`);
  } finally {
    await fleet[Symbol.asyncDispose]();
  }
}

function text(figure: number): string {
  const digits = Number.isInteger(figure) || figure >= 100 ? 0 : 1;
  return figure.toLocaleString("en", {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

async function measure(fleet: Fleet, agent: AgentProcess, restMs: number): Promise<Figures> {
  const { head } = await fleet.catalog();
  return {
    instances: head.instances,
    nodes: head.nodes,
    ...(await measureCopy(fleet)),
    "a change reaches all agents, ms": await measureChange(fleet),
    ...(await measureRest(fleet, agent, restMs)),
  };
}

async function measureCopy(fleet: Fleet): Promise<Figures> {
  const timesMs: number[] = [];
  const megabytes: number[] = [];
  // A copy that is freed while the next one loads would hide that one's size.
  const held: unknown[] = [];
  for (let load = 0; load < LOADS; load++) {
    const beforeBytes = liveBytes();
    const beganMs = performance.now();
    const { registry, stop } = await fleet.load(`loader-${load}`);
    timesMs.push(performance.now() - beganMs);
    // A copy that is in use also has a view of each service.
    for (const name of registry.catalog().serviceNames()) registry.available(name);
    megabytes.push((liveBytes() - beforeBytes) / 1e6);
    held.push(registry);
    await stop();
  }
  held.length = 0;
  return { "loading a copy, ms": medianOf(timesMs), "heap of a copy, MB": medianOf(megabytes) };
}

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  return process.memoryUsage().heapUsed;
}

async function measureChange(fleet: Fleet): Promise<number> {
  const timesMs: number[] = [];
  for (let change = 0; change < CHANGES; change++) {
    const beganMs = performance.now();
    const reason = change % 2 === 0 ? "a change" : undefined;
    const subject = { node: "keeper-2", id: "", service: "" };
    await fleet.reach(await fleet.link.write({ kind: "set-maintenance", ...subject, reason }));
    timesMs.push(performance.now() - beganMs);
  }
  return medianOf(timesMs);
}

async function measureRest(fleet: Fleet, agent: AgentProcess, restMs: number): Promise<Figures> {
  const { members } = fleet.cluster;
  await eventually("all nodes are up", async () =>
    (await fleet.catalog()).nodes().every(({ state }) => state === "up"),
  );
  // Compactions and collections of garbage follow the writes.
  await sleep(restMs);
  const leader = await members.leader();
  const pids = {
    "the leader": leader.pid,
    "a follower": (members.nodes.find((node) => node !== leader) ?? leader).pid,
    "a real agent": agent.pid,
    "all simulated agents": process.pid,
  };
  const entries = await fleet.highest("caucus_raft_last_log_index");
  const before = Object.values(pids).map(processorMicros);
  await sleep(restMs);
  const used = Object.entries(pids).map(([name, pid], at) => [
    `CPU at rest of ${name}, ms/s`,
    (processorMicros(pid) - (before[at] as number)) / restMs,
  ]);
  return {
    ...Object.fromEntries(used),
    "memory of the leader, MB": Math.round(residentMegabytes(leader.pid)),
    "memory of a real agent, MB": Math.round(residentMegabytes(agent.pid)),
    "log entries at rest": (await fleet.highest("caucus_raft_last_log_index")) - entries,
  };
}
