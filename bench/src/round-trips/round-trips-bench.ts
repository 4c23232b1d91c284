/** What a client waits for when the members are apart, in round trips between them. All systems run at once. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { installed } from "@caucus/base/testing";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount, usageError } from "../product/product-options.ts";
import {
  compareDistant,
  type DistantTrial,
  meanWaitMs,
  type WaitsMs,
} from "../runs/distant-runs.ts";
import { type Comparison, RUN_OPTIONS, readRows } from "../runs/fresh-runs.ts";
import { withSlowDisks } from "../systems/slow-disks.ts";
import type { System } from "../systems/system.ts";
import { AT_BOTH_FOLLOWERS, gets, type Place, puts, WAITS, type Wait } from "./waits.ts";

const LOADS = ["quiet", "busy"] as const;
/** Several election timeouts, so that the leader has given the stopped follower up. */
const STOPPED_MS = 5_000;

interface Trial extends DistantTrial {
  readonly waits: readonly [string, (typeof WAITS)[string]][];
  readonly loads: readonly (typeof LOADS)[number][];
}

export async function benchRoundTrips(args: readonly string[]): Promise<Comparison> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      "round-trip-ms": { type: "string", default: "40" },
      calls: { type: "string", default: "30" },
      members: { type: "string", default: "3" },
      "follower-sync-ms": { type: "string" },
      "stopped-follower": { type: "boolean", default: false },
      rows: { type: "string" },
      load: { type: "string" },
      ...RUN_OPTIONS,
    },
  });
  const calls = readCount("--calls", values.calls, 10_000);
  const distances = values["round-trip-ms"]
    .split(",")
    .map((ms) => readCount("--round-trip-ms", ms, 200));
  const members = Number(values.members);
  if (members !== 3 && members !== 5)
    throw usageError(`--members must be 3 or 5, not "${values.members}"`);
  const all = Object.entries(WAITS);
  const rows = values.rows?.split(",").map((row) => readCount("--rows", row, all.length));
  const stopsFollower = values["stopped-follower"];
  const waits = all
    .filter((_, place) => rows?.includes(place + 1) ?? true)
    .filter(([title]) => !(stopsFollower && members === 3 && title === AT_BOTH_FOLLOWERS));
  if (waits.length === 0) throw usageError("with --stopped-follower, that row needs --members 5");
  const loads = readRows(LOADS, values.load, "--load");
  const given = values["follower-sync-ms"];
  const syncMs = given === undefined ? 0 : readCount("--follower-sync-ms", given, 500);
  if (syncMs > 0 && installed("strace") === undefined)
    throw usageError("--follower-sync-ms needs strace on the PATH");
  const conditions = [
    ...(syncMs > 0 ? [` while each sync of a follower takes ${syncMs} ms more`] : []),
    ...(stopsFollower ? [" while one follower is stopped"] : []),
  ];
  const title = `Calls${conditions.join(" and")}`;
  const comparison: Record<string, number[][]> = {};
  for (const roundTripMs of distances) {
    const trial: Trial = { members, roundTripMs, calls, waits, loads };
    const measured = await compareDistant(title, values, trial, (systems) => {
      const slow = syncMs > 0 ? systems.flatMap(({ nodes }) => nodes.slice(1)) : [];
      const pids = slow.map(({ pid }) => pid);
      return withSlowDisks(pids, syncMs, () =>
        stopsFollower ? measureWithoutLast(systems, trial) : measure(systems, trial),
      );
    });
    for (const [row, runs] of Object.entries(measured))
      comparison[`${row}, ${roundTripMs} ms`] = runs;
  }
  return comparison;
}

/** The last member of each system is a follower. */
async function measureWithoutLast(systems: readonly System[], trial: Trial): Promise<WaitsMs> {
  const stopped = systems.flatMap(({ nodes }) => nodes.slice(-1));
  const running = systems.map((system) => ({ ...system, nodes: system.nodes.slice(0, -1) }));
  try {
    for (const { pid } of stopped) process.kill(pid, "SIGSTOP");
    await sleep(STOPPED_MS);
    return await measure(running, trial);
  } finally {
    for (const { pid } of stopped) process.kill(pid, "SIGCONT");
  }
}

/** The systems begin each row together, so that a quick one does not run ahead. */
async function measure(systems: readonly System[], trial: Trial): Promise<WaitsMs> {
  const clusters = systems.map(({ nodes }) =>
    nodes.map(({ etcdPort: port = 0 }): Place => ({ port, client: new KvClient(port) })),
  );
  const waitsMs: WaitsMs = new Map();
  const measureRows = async (load: string): Promise<void> => {
    for (const [title, prepare] of trial.waits) {
      const time = async (places: readonly Place[]): Promise<number> => {
        const [leader, follower, otherFollower] = places as [Place, Place, Place];
        const wait = await prepare({ leader, follower, otherFollower }, `row-${waitsMs.size}`);
        const ms = await meanWaitMs(wait.call, trial);
        await wait.end?.();
        return ms;
      };
      waitsMs.set(`${title}, ${load}`, await Promise.all(clusters.map(time)));
    }
  };
  try {
    for (const load of trial.loads) {
      const others = new AbortController();
      const busy = load === "busy" ? clusters.flat() : [];
      await Promise.all([
        measureRows(load).finally(() => others.abort()),
        ...busy.map((place) => keepBusy(place, trial.roundTripMs, others.signal)),
      ]);
    }
    return waitsMs;
  } finally {
    for (const { client } of clusters.flat()) client[Symbol.dispose]();
  }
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
