/** `npm run bench -- registry`: how soon DNS drops a failed instance, beside Consul if installed. */
import { parseArgs } from "node:util";
import { eventually, installed } from "@caucus/base/testing";
import { usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { startCaucusRegistry } from "./caucus-registry.ts";
import { startConsulRegistry } from "./consul-registry.ts";
import * as departures from "./departures.ts";
import { askDns } from "./dns-client.ts";
import { put, type RegistrySystem } from "./registry-system.ts";

/** Consul gives no more than three addresses over UDP. */
const INSTANCES = 3;
const SERVICE = "web";
const STAY_MS = 5_000;

type Systems = readonly RegistrySystem[];
/** What is measured, and a cell for each system. */
type Row = readonly string[];
/** `runs` is that of a quick row. */
type Part = (systems: Systems, runs: number) => Promise<readonly Row[]>;

/** In this order: the last one leaves no servers. */
const PARTS: Readonly<Record<string, Part>> = {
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
    if (consul !== undefined) systems.push(await startConsulRegistry());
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
