/** What a client waits for when the members are apart, in round trips between them. All systems run at once. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { etcdVersion } from "@caucus/base/testing";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount } from "../product/product-options.ts";
import { printTable } from "../report/print-table.ts";
import { ownName, startDistantCaucus } from "../systems/caucus-system.ts";
import { measureRoundTrip } from "../systems/distance.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { withBuild } from "../systems/other-build.ts";
import type { System } from "../systems/system.ts";
import { gets, type Place, type Places, puts, WAITS, type Wait } from "./waits.ts";

interface Trial {
  readonly roundTripMs: number;
  readonly calls: number;
}

export async function benchRoundTrips(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      "round-trip-ms": { type: "string", default: "40" },
      calls: { type: "string", default: "30" },
      build: { type: "string" },
    },
  });
  const calls = readCount("--calls", values.calls, 10_000);
  const distances = values["round-trip-ms"]
    .split(",")
    .map((ms) => readCount("--round-trip-ms", ms, 200));
  const run = async (checkout?: string): Promise<void> => {
    const version = await etcdVersion();
    for (const roundTripMs of distances) {
      const systems: System[] = [];
      try {
        systems.push(await startDistantCaucus(ownName(), undefined, roundTripMs));
        if (checkout !== undefined)
          systems.push(await startDistantCaucus(`${values.build}`, checkout, roundTripMs));
        if (version !== undefined)
          systems.push(await startEtcdSystem(`etcd ${version}`, 3, roundTripMs));
        await compare(systems, { roundTripMs, calls });
      } finally {
        await Promise.all(systems.map((system) => system.stop()));
      }
    }
  };
  await (values.build === undefined ? run() : withBuild(values.build, run));
}

async function compare(systems: readonly System[], trial: Trial): Promise<void> {
  const unitMs = await measureRoundTrip(trial.roundTripMs);
  const measureAll = (isBusy: boolean): Promise<number[][]> =>
    Promise.all(systems.map((system) => measure(system, trial, isBusy)));
  const [quiet, busy] = [await measureAll(false), await measureAll(true)];
  const cell = (place: number, row: number): string =>
    [quiet, busy].map((waitsMs) => (Number(waitsMs[place]?.[row]) / unitMs).toFixed(2)).join("; ");
  console.log(
    `\nIn round trips of ${unitMs.toFixed(1)} ms, quiet; busy. Node.js ${process.versions.node}.\n`,
  );
  printTable(
    ["wait for", ...systems.map(({ name }) => name)],
    Object.keys(WAITS).map((title, row) => [title, ...systems.map((_, place) => cell(place, row))]),
  );
}

/** Returns the wait of each row, in ms. */
async function measure({ name, nodes }: System, trial: Trial, isBusy: boolean): Promise<number[]> {
  const all = nodes.map(({ etcdPort: port = 0 }): Place => ({ port, client: new KvClient(port) }));
  const [leader, follower, otherFollower] = all as [Place, Place, Place];
  const places: Places = { leader, follower, otherFollower };
  const others = new AbortController();
  const load = isBusy ? all.map((place) => keepBusy(place, trial.roundTripMs, others.signal)) : [];
  const rows = async (): Promise<number[]> => {
    const waitsMs: number[] = [];
    for (const prepare of Object.values(WAITS))
      waitsMs.push(await time(await prepare(places, `${isBusy}-${waitsMs.length}`), trial));
    return waitsMs;
  };
  try {
    const [waitsMs] = await Promise.all([rows().finally(() => others.abort()), ...load]);
    assert.ok(await leads(leader), `the leader of ${name} has changed`);
    return waitsMs;
  } finally {
    others.abort();
    for (const { client } of all) client[Symbol.dispose]();
  }
}

/** The mean without the slowest tenth. Random pauses keep the calls out of step with heartbeats and each other. */
async function time(wait: Wait, { calls, roundTripMs }: Trial): Promise<number> {
  const timesMs: number[] = [];
  while (timesMs.length < calls) {
    await sleep((0.5 + Math.random()) * roundTripMs);
    const beganMs = performance.now();
    await wait.call();
    timesMs.push(performance.now() - beganMs);
  }
  await wait.end?.();
  const kept = timesMs.sort((left, right) => left - right).slice(0, Math.ceil(0.9 * calls));
  return kept.reduce((sum, each) => sum + each, 0) / kept.length;
}

/** One put and one get in each round trip on average, however long their answers take. */
async function keepBusy(place: Place, roundTripMs: number, signal: AbortSignal): Promise<void> {
  const waits = [puts(place, `put-${place.port}`), await gets(place, `get-${place.port}`)];
  const calls: Promise<unknown>[] = [];
  const failures: unknown[] = [];
  while (!signal.aborted && failures.length === 0) {
    await sleep(Math.random() * roundTripMs);
    calls.push((waits[calls.length % 2] as Wait).call().catch((thrown) => failures.push(thrown)));
  }
  await Promise.all(calls);
  assert.ifError(failures[0]);
}

/** Ids have 64 bits, but two random ones still differ as numbers. */
async function leads({ client }: Place): Promise<boolean> {
  const status = await client.ask("Status", message());
  return status.number(4) === new Fields().within(status, 1).number(2);
}
