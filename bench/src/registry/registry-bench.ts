/** `npm run bench -- registry`: the service registry, beside Consul if that is installed. */
import { parseArgs } from "node:util";
import { eventually, installed } from "@caucus/base/testing";
import { usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { BlockingQueries, microsOf } from "./blocking-queries.ts";
import { startCaucusRegistry } from "./caucus-registry.ts";
import { startConsulRegistry } from "./consul-registry.ts";
import * as departures from "./departures.ts";
import { askDns, type RecordType, runDnsLoad } from "./dns-client.ts";
import { fillKeys, handOverLock, KEY_REQUESTS, keyRound } from "./key-loads.ts";
import { fillPrefix, wakeCrowd } from "./prefix-crowd.ts";
import { put, type RegistrySystem } from "./registry-system.ts";

/** Consul gives no more than three addresses over UDP. */
const INSTANCES = 3;
const SERVICE = "web";
const QUERIES = 1_000;
const ROUND_MS = 1_000;
const STAY_MS = 5_000;

type Systems = readonly RegistrySystem[];
/** What is measured, and a cell for each system. */
type Row = readonly string[];
/** `runs` is that of a quick row. */
type Part = (systems: Systems, runs: number) => Promise<readonly Row[]>;

/** In this order: the last one leaves no servers. */
const PARTS: Readonly<Record<string, Part>> = {
  dns: async (systems, runs) => [
    ...(await dnsRows(systems, "A", Math.ceil(runs / 2))),
    ...(await dnsRows(systems, "SRV", Math.ceil(runs / 2))),
  ],
  blocking: blockingRows,
  keys: (systems, runs) => keyRows(systems, Math.ceil(runs / 2)),
  prefix: (systems, runs) => prefixRows(systems, Math.ceil(runs / 2)),
  checks: async (systems, runs) => [
    timesRow("TTL check set to fail", await inTurns(systems, runs, departures.failTtl)),
    timesRow(
      "HTTP check of 1 s begins to fail",
      await together(systems, runs, departures.failHttp),
    ),
    timesRow(
      "TTL of 2 s, from the last heartbeat",
      await together(systems, runs / 2, departures.lapseTtl),
    ),
  ],
  agents: async (systems, runs) => [
    timesRow(
      "`kill -9` of the agent",
      await together(systems, runs / 2, (system) => departures.endAgent(system, "SIGKILL")),
    ),
    timesRow(
      "SIGTERM of the agent",
      await together(systems, 1, (system) => departures.endAgent(system, "SIGTERM", STAY_MS)),
      STAY_MS,
    ),
  ],
  servers: async (systems) => {
    const all = await Promise.all(systems.map(departures.loseServers));
    const row = (name: string, what: keyof (typeof all)[number]): Row =>
      timesRow(
        name,
        all.map((each) => [each[what]]),
      );
    return [
      row("without quorum: a check fails", "check"),
      row("without quorum: `kill -9` of the agent", "agent"),
      row("without quorum: a registration", "registration"),
      row("no server left: DNS", "answer"),
    ];
  },
};

export async function benchRegistry(args: readonly string[]): Promise<void> {
  const { positionals, values } = parseArgs({
    args: [...args],
    options: { runs: { type: "string", default: "10" } },
    allowPositionals: true,
  });
  const [runs, names] = [Number(values.runs), Object.keys(PARTS)];
  if (!Number.isInteger(runs) || runs < 1) {
    throw usageError(`--runs must be an integer from 1, not "${values.runs}"`);
  }
  const unknown = positionals.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw usageError(`the part must be one of ${names.join(", ")}, not ${unknown}`);
  }
  const consul = installed("consul");
  const systems: RegistrySystem[] = [];
  const rows: Row[] = [];
  try {
    systems.push(await startCaucusRegistry());
    if (consul !== undefined) systems.push(await startConsulRegistry(consul));
    await Promise.all(systems.map(offerService));
    for (const [name, part] of Object.entries(PARTS)) {
      if (positionals.length > 0 && !positionals.includes(name)) continue;
      console.error(`measuring ${name}`);
      rows.push(...(await part(systems, runs)));
    }
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
    if (rows.length > 0) printTable(["", ...systems.map(({ name }) => name)], rows);
  }
  if (consul === undefined) console.log("\nConsul is left out: there is no `consul` on the PATH.");
}

async function offerService({ asked, name, owner }: RegistrySystem): Promise<void> {
  await eventually(`${name} gives ${SERVICE}`, async () => {
    for (let at = 1; at <= INSTANCES; at++) {
      const instance = {
        ID: `${SERVICE}-${at}`,
        Name: SERVICE,
        Address: `127.0.0.${at}`,
        Port: 80,
      };
      await put(owner, "agent/service/register", instance);
    }
    return (await askDns(asked.dnsPort, SERVICE, 1_000)).records === INSTANCES;
  });
}

/** The results of each system. They take turns, so that a busy moment affects both. */
async function inTurns<Result>(
  systems: Systems,
  runs: number,
  run: (system: RegistrySystem) => Promise<Result>,
): Promise<Result[][]> {
  const results = systems.map((): Result[] => []);
  for (let at = 0; at < runs; at++) {
    for (const [place, system] of systems.entries()) results[place]?.push(await run(system));
  }
  return results;
}

/** For runs that mostly wait. */
async function together<Result>(
  systems: Systems,
  runs: number,
  run: (system: RegistrySystem) => Promise<Result>,
): Promise<Result[][]> {
  return (await Promise.all(systems.map((system) => inTurns([system], runs, run)))).flat();
}

function timesRow(
  name: string,
  outcomes: readonly (readonly departures.Outcome[])[],
  limitMs: number = departures.LIMIT_MS,
): Row {
  const text = (ms: number): string => {
    if (!Number.isFinite(ms)) return `still given after ${limitMs / 1_000} s`;
    return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(2)} s`;
  };
  const cells = outcomes.map((all) => {
    const times = all.filter((outcome) => typeof outcome === "number");
    if (times.length === 0) return all.join("; ");
    const range = ` (${text(Math.min(...times))} to ${text(Math.max(...times))})`;
    return text(medianOf(times)) + (times.length > 1 ? range : "");
  });
  return [name, ...cells];
}

function mediansRow<Round>(
  name: string,
  rounds: readonly (readonly Round[])[],
  figureOf: (round: Round) => number,
): Row {
  const medians = rounds.map((all) => Math.round(medianOf(all.map(figureOf))));
  return [name, ...medians.map((median) => median.toLocaleString("en"))];
}

async function dnsRows(systems: Systems, type: RecordType, runs: number): Promise<Row[]> {
  const round = async (
    system: RegistrySystem,
  ): Promise<{ perSecond: number; micros: number; ownShare: number }> => {
    const asked = { service: SERVICE, type, records: INSTANCES };
    const [micros, own, beganMs] = [microsOf(system), process.cpuUsage(), performance.now()];
    const answers = await runDnsLoad(system.asked.dnsPort, asked, ROUND_MS);
    const [tookMs, used] = [performance.now() - beganMs, process.cpuUsage(own)];
    return {
      perSecond: (1_000 * answers) / tookMs,
      micros: (microsOf(system) - micros) / answers,
      ownShare: (used.user + used.system) / tookMs / 10,
    };
  };
  await inTurns(systems, 2, round);
  const rounds = await inTurns(systems, runs, round);
  return [
    mediansRow(`DNS, ${type}: answers a second`, rounds, (each) => each.perSecond),
    mediansRow(`DNS, ${type}: CPU µs of an answer`, rounds, (each) => each.micros),
    mediansRow(`DNS, ${type}: generator, % of a core`, rounds, (each) => each.ownShare),
  ];
}

async function blockingRows(systems: Systems, runs: number): Promise<Row[]> {
  const all = new Map(systems.map((system) => [system, new BlockingQueries(system, SERVICE)]));
  const round = async (system: RegistrySystem): Promise<{ ms: number; micros: number }> => {
    const before = microsOf(system);
    const ms = await (all.get(system) as BlockingQueries).wake(QUERIES);
    return { ms, micros: (microsOf(system) - before) / QUERIES };
  };
  try {
    await inTurns(systems, 5, round);
    const rounds = await inTurns(systems, runs, round);
    const times = rounds.map((each) => each.map(({ ms }) => ms));
    return [
      timesRow("a change wakes 1,000 blocking queries", times),
      mediansRow("CPU µs of a blocking query", rounds, (each) => each.micros),
    ];
  } finally {
    for (const queries of all.values()) queries.close();
  }
}

async function keyRows(systems: Systems, runs: number): Promise<Row[]> {
  await inTurns(systems, 1, fillKeys);
  const rows: Row[] = [];
  for (const place of ["an agent", "the leader"] as const) {
    for (const [name, requestOf] of Object.entries(KEY_REQUESTS)) {
      await inTurns(systems, 2, (system) => keyRound(system, requestOf, place));
      const rounds = await inTurns(systems, runs, (system) => keyRound(system, requestOf, place));
      rows.push(
        mediansRow(`at ${place}: ${name} a second`, rounds, (each) => each.perSecond),
        mediansRow(`at ${place}: ${name}, CPU µs of one`, rounds, (each) => each.micros),
      );
    }
  }
  return [...rows, timesRow("hand-over of a lock", await inTurns(systems, runs, handOverLock))];
}

async function prefixRows(systems: Systems, runs: number): Promise<Row[]> {
  await inTurns(systems, 1, fillPrefix);
  const rounds = await inTurns(systems, runs, (system) => wakeCrowd(system, QUERIES));
  const row = (name: string, what: "ms" | "cpuMs"): Row =>
    timesRow(
      name,
      rounds.map((all) => all.map((each) => each[what])),
    );
  return [row("a put wakes 1,000 queries for 5,000 keys", "ms"), row("CPU time of that", "cpuMs")];
}
