/** Measures fresh clusters whose members are apart, all at the same time, and prints the medians of their runs. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { etcdVersion } from "@caucus/base/testing";
import { clusterView } from "@caucus/cli/testing";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { ownName, startDistantCaucus } from "../systems/caucus-system.ts";
import { measureRoundTrip } from "../systems/distance.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { withBuild } from "../systems/other-build.ts";
import type { System } from "../systems/system.ts";
import type { Comparison, RunOptions } from "./fresh-runs.ts";

export interface DistantTrial {
  readonly members: number;
  readonly roundTripMs: number;
  /** How many calls a figure is made of. */
  readonly calls: number;
}

/** By the title of a row: the wait of each system, in ms. */
export type WaitsMs = Map<string, readonly number[]>;

export async function compareDistant(
  title: string,
  options: RunOptions,
  { members, roundTripMs }: DistantTrial,
  measure: (systems: readonly System[]) => Promise<WaitsMs>,
): Promise<Comparison> {
  const count = readCount("--runs", options.runs, 100);
  const version = options["no-etcd"] === true ? undefined : await etcdVersion();
  const compare = async (checkout?: string): Promise<Comparison> => {
    const unitMs = await measureRoundTrip(roundTripMs);
    const runs: WaitsMs[] = [];
    let systems: System[] = [];
    while (runs.length < count) {
      systems = [];
      try {
        systems.push(await startDistantCaucus(ownName(), undefined, members, roundTripMs));
        if (checkout !== undefined)
          systems.push(
            await startDistantCaucus(`${options.build}`, checkout, members, roundTripMs),
          );
        if (version !== undefined)
          systems.push(await startEtcdSystem(`etcd ${version}`, members, roundTripMs));
        runs.push(await measure(systems));
        for (const system of systems) await checkMembers(system);
      } finally {
        await Promise.all(systems.map((system) => system.stop()));
      }
    }
    const unit = `round trips of ${unitMs.toFixed(1)} ms`;
    console.log(
      `\n${title}, on ${members} voters, in ${unit}. Node.js ${process.versions.node}.\n`,
    );
    const titles = [...(runs[0]?.keys() ?? [])];
    const waitsOf = (row: string): number[][] =>
      systems.map((_, place) => runs.map((run) => Number(run.get(row)?.[place])));
    const comparison = Object.fromEntries(titles.map((row) => [row, waitsOf(row)]));
    printWaits(systems, comparison, unitMs);
    return comparison;
  };
  return options.build === undefined ? compare() : withBuild(options.build, compare);
}

/** The mean without the slowest tenth. Random pauses keep the calls out of step with heartbeats and each other. */
export async function meanWaitMs(
  call: (at: number) => Promise<unknown>,
  { calls, roundTripMs }: DistantTrial,
): Promise<number> {
  const timesMs: number[] = [];
  while (timesMs.length < calls) {
    await sleep((0.5 + Math.random()) * roundTripMs);
    const beganMs = performance.now();
    await call(timesMs.length);
    timesMs.push(performance.now() - beganMs);
  }
  const kept = timesMs.sort((left, right) => left - right).slice(0, Math.ceil(0.9 * calls));
  return kept.reduce((sum, each) => sum + each, 0) / kept.length;
}

/** Ids have 64 bits, but two random ones still differ as numbers. */
async function checkMembers({ name, nodes, processes = [] }: System): Promise<void> {
  using client = new KvClient(nodes[0]?.etcdPort ?? 0);
  const status = await client.ask("Status", message());
  const own = new Fields().within(status, 1).number(2);
  assert.equal(status.number(4), own, `the leader of ${name} has changed`);
  for (const { members } of await Promise.all(processes.map(clusterView))) {
    const voters = members.filter(({ role }) => role === "voter");
    assert.equal(voters.length, nodes.length, `not all members of ${name} vote`);
  }
}

function printWaits(systems: readonly System[], comparison: Comparison, unitMs: number): void {
  const names = systems.map(({ name }) => name);
  const rows = Object.entries(comparison).map(([title, waitsMs]) => {
    const [own = [], ...others] = waitsMs;
    const ratios = others.map((other) => own.map((ms, run) => ms / Number(other[run])));
    const short = (value: number): string => value.toFixed(2);
    return [
      title,
      ...waitsMs.map(medianOf).map((ms) => `${short(ms / unitMs)} (${ms.toFixed(1)} ms)`),
      ...ratios.map((each) => `${short(medianOf(each))} (${each.map(short).join(", ")})`),
    ];
  });
  const compared = names.slice(1).map((name) => `ratio to ${name} (each run)`);
  printTable(["wait for", ...names, ...compared], rows);
}
