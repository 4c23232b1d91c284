/** `npm run bench slow`: short lists beside 200 slow downloads of 20 MB. It exits with 1 if a limit is missed. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { assert } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, type Endpoint, RegistryCluster } from "@caucus/cli/testing";
import { usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import { drain, type OpenList, type Ports, SlowDownload, WAYS } from "./downloads.ts";

const CLIENTS = 200;
const BYTES_PER_SECOND = 50_000;
const RATIO_MAX = 3;
const QUIET_SAMPLES = 15;
const PAUSE_MS = 100;
/** Each client takes another length of this prefix, so all get the same keys and no response is shared. */
const DOWNLOADS = `d/${"a".repeat(CLIENTS)}`;
/** The prefix, the number of keys and the size of the values. */
const LISTS = { "30 kB": ["s/", 1_500, 12], "3 MB": ["m/", 375, 8_000] } as const;

const OPTIONS = {
  ways: { type: "string", default: Object.keys(WAYS).join() },
  mixed: { type: "boolean" },
  addresses: { type: "string", default: "1" },
  "memory-mb": { type: "string" },
  seconds: { type: "string", default: "60" },
} as const;

interface Trial {
  readonly ways: readonly string[];
  readonly addresses: number;
  readonly seconds: number;
  readonly flags: readonly string[];
}

export async function benchSlow(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const ways = values.ways.split(",");
  const unknown = ways.find((way) => WAYS[way] === undefined);
  if (unknown !== undefined) usageError(`--ways takes ${OPTIONS.ways.default}, not ${unknown}`);
  const flags = values["memory-mb"] ? ["--memory-mb", values["memory-mb"]] : [];
  const [addresses, seconds] = [Number(values.addresses), Number(values.seconds)];
  const rows: (string | number)[][] = [];
  for (const each of values.mixed ? [ways] : ways.map((way) => [way]))
    rows.push(...(await measure({ ways: each, addresses, seconds, flags })));
  const times = ["quiet ms", "beside ms", "ratio", "longest ms"];
  printTable(["way", "list", ...times, "least progress kB/s", "member's peak MB", "agent's"], rows);
}

async function measure({ addresses, flags, seconds, ways }: Trial): Promise<(string | number)[][]> {
  const [etcd = 0] = await freePorts(1);
  await using cluster = await RegistryCluster.start({
    flags: [...flags, "--etcd-addr", `127.0.0.1:${etcd}`],
  });
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("agent", flags)];
  const portOf = ({ apiAddress }: Endpoint): number => Number(apiAddress.split(":")[1]);
  const ports = { member: portOf(member), etcd, agent: portOf(agent) };
  for (const [prefix, keys, bytes] of [[DOWNLOADS, 2_500, 8_000] as const, ...Object.values(LISTS)])
    await fill(member, prefix, keys, bytes);
  await eventually(
    "the agent has its member",
    async () => (await ask(agent, "/api/kv?prefix=none")).status === 200,
  );
  const openOf = (at: number): OpenList => WAYS[ways[at % ways.length] as string] as OpenList;
  const downloads = Array.from({ length: CLIENTS }, (_, at) => {
    const opening = openOf(at)(
      ports,
      DOWNLOADS.slice(0, 3 + at),
      `127.0.0.${1 + (at % addresses)}`,
    );
    return new SlowDownload(opening, BYTES_PER_SECOND);
  });
  const endMs = performance.now() + 1_000 * seconds;
  const halfway = sleep(500 * seconds).then(() => ({
    atMs: performance.now(),
    bytes: downloads.map(({ bytes }) => bytes),
  }));
  const beside = await timeLists(ports, ways, () => performance.now() < endMs);
  const { atMs, bytes } = await halfway;
  const leastBytes = Math.min(...downloads.map((each, at) => each.bytes - (bytes[at] as number)));
  const progress = Math.round(leastBytes / (performance.now() - atMs));
  const sizes = await Promise.all(downloads.map((each) => each.finish()));
  for (const [at] of ways.entries()) {
    const whole = await drain(await openOf(at)(ports, DOWNLOADS, "127.0.0.1"));
    assert(
      whole > 20e6 && sizes.every((size, of) => of % ways.length !== at || size === whole),
      "a download has ended short",
    );
  }
  // The quiet node is measured last, so that its code is as warm as it was beside the downloads.
  const quiet = await timeLists(ports, ways, (round) => round < QUIET_SAMPLES);
  return [...beside].map(([name, timesMs]) => {
    const [quietMs, besideMs] = [medianOf(quiet.get(name) ?? []), medianOf(timesMs)];
    if (besideMs > RATIO_MAX * quietMs || progress === 0) process.exitCode = 1;
    const times = [quietMs, besideMs, besideMs / quietMs, Math.max(...timesMs)].map((each) =>
      each.toFixed(1),
    );
    const peaks = [member, agent].map(({ pid }) => Math.round(peakMegabytes(pid)));
    return [...name.split(": "), ...times, progress, ...peaks];
  });
}

/** The lists come from the first address of the downloads. */
async function timeLists(
  ports: Ports,
  ways: readonly string[],
  goesOn: (round: number) => boolean,
): Promise<Map<string, number[]>> {
  const timesMs = new Map<string, number[]>();
  for (let round = 0; goesOn(round); round++) {
    for (const way of ways) {
      for (const [size, [prefix, keys, bytes]] of Object.entries(LISTS)) {
        const beganMs = performance.now();
        const taken = await drain(await (WAYS[way] as OpenList)(ports, prefix, "127.0.0.1"));
        const name = `${way}: ${size}`;
        timesMs.set(name, [...(timesMs.get(name) ?? []), performance.now() - beganMs]);
        assert(taken > keys * bytes, "a list has ended short");
      }
    }
    await sleep(PAUSE_MS);
  }
  return timesMs;
}

async function fill(member: Endpoint, prefix: string, keys: number, bytes: number): Promise<void> {
  for (let first = 0; first < keys; first += 125) {
    const success = Array.from({ length: 125 }, (_, at) => ({
      op: "put",
      key: `${prefix}/${10_000 + first + at}`,
      value: randomBytes(0.75 * bytes).toString("base64"),
    }));
    const { status } = await ask(member, "/api/txn", { json: { success } });
    assert(status === 200, "the keys could not be written");
  }
}
