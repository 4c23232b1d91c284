/** `npm run bench memory`: mixes of the heaviest requests. It exits with 1 if a node exceeds its memory. */
import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { MEMORY_MB_MIN } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { notReadyReasons } from "@caucus/cli/testing";
import { readCount } from "../product/product-options.ts";
import { printTable } from "../report/print-table.ts";
import { readRows } from "../runs/fresh-runs.ts";
import { programIn } from "../systems/caucus-system.ts";
import { withBuild } from "../systems/other-build.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import { GrpcDriver } from "../wide/drivers/grpc-driver.ts";
import { Draw } from "../wide/input.ts";
import { KEYS_OF_LOADS, type Keys, LOADS, Mix, STORED } from "./loads.ts";
import { startSmallRequests } from "./small-requests.ts";
import { type Stage, withStage } from "./stage.ts";

const OPTIONS = {
  "memory-mb": { type: "string", default: `${MEMORY_MB_MIN.member}` },
  "ballast-mb": { type: "string" },
  seed: { type: "string" },
  mixes: { type: "string", default: "6" },
  seconds: { type: "string", default: "15" },
  loads: { type: "string", multiple: true },
  secret: { type: "boolean", default: false },
  storage: { type: "string", default: "rocksdb" },
  build: { type: "string" },
} as const;

const ALL: readonly string[] = [...Object.keys(LOADS), "join"];
const LOADS_IN_MIX = 5;
const TRANSACTION_BYTES = 1_000_000;

interface Plan {
  readonly mixes: readonly (readonly string[])[];
  readonly seed: string;
  readonly memoryMb: number;
  readonly seconds: number;
}

export async function benchMemory(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const memoryMb = readCount("--memory-mb", values["memory-mb"], 1_000_000);
  const seconds = readCount("--seconds", values.seconds, 3_600);
  const seed = values.seed ?? `${randomInt(1_000_000)}`;
  const mixes =
    values.loads?.map((given) => readRows(ALL, given, "--loads")) ??
    drawMixes(new Draw(seed), readCount("--mixes", values.mixes, 1_000));
  console.log(`seed ${seed}, ${memoryMb} MB, ${MEMORY_MB_MIN.agent} for the agent\n`);
  const ballastMb = values["ballast-mb"]
    ? readCount("--ballast-mb", values["ballast-mb"], memoryMb)
    : 0;
  const options = { ballastMb, memoryMb, hasSecret: values.secret, storage: values.storage };
  const run = (checkout?: string): Promise<void> =>
    withStage({ ...options, program: programIn(checkout) }, (stage) =>
      measure(stage, { mixes, seed, memoryMb, seconds }),
    );
  await (values.build === undefined ? run() : withBuild(values.build, run));
}

/** Each load comes as often as any other. */
function drawMixes(draw: Draw, count: number): string[][] {
  const line: string[] = [];
  while (line.length < count * LOADS_IN_MIX) {
    const places = draw.fractions(ALL.length);
    const placeOf = (load: string): number => places[ALL.indexOf(load)] as number;
    line.push(...ALL.toSorted((a, b) => placeOf(a) - placeOf(b)));
  }
  return Array.from({ length: count }, () => [...new Set(line.splice(0, LOADS_IN_MIX))]);
}

async function measure(stage: Stage, { memoryMb, mixes, seconds, seed }: Plan): Promise<void> {
  const { cluster, member, ports } = stage;
  await prepare(stage, Object.values(STORED));
  const rows: (string | number)[][] = [];
  for (const [at, loads] of mixes.entries()) {
    const needed = Object.entries(KEYS_OF_LOADS).filter(([load]) => loads.includes(load));
    const revision = await prepare(
      stage,
      needed.map(([, keys]) => keys),
    );
    const nodes = [member, ...cluster.agents];
    // This resets the peak. The processes stay, with all that their allocators have kept.
    for (const { pid } of nodes) writeFileSync(`/proc/${pid}/clear_refs`, "5");
    const endSmallRequests = await startSmallRequests(stage.endpoint);
    const mix = new Mix(ports, new Draw(`${seed} ${at}`), revision, seconds);
    const [{ errors, longestMs }, joinerMb] = await Promise.all([
      mix.ended.then(endSmallRequests),
      loads.includes("join") ? join(stage) : 0,
      ...loads.map((load) => LOADS[load]?.(mix)),
    ]);
    for (const error of errors) mix.failures.set(`small: ${error}`, 1);
    const [memberMb, agentMb] = nodes.map(({ pid }) => peakMegabytes(pid)) as [number, number];
    const isWithin = Math.max(memberMb, joinerMb) <= memoryMb && agentMb <= MEMORY_MB_MIN.agent;
    if (!isWithin || mix.failures.size > 0) process.exitCode = 1;
    const sum = (seen: Map<string, number>): number =>
      [...seen.values()].reduce((all, count) => all + count, 0);
    const figures = [
      memberMb,
      agentMb,
      joinerMb,
      mix.answered,
      sum(mix.refusals),
      sum(mix.failures),
      longestMs,
    ];
    rows.push([loads.join(), ...figures.map(Math.round)]);
    console.error(rows.at(-1)?.join(" | "));
    for (const [text, count] of mix.refusals) console.error(`  refused ${count}: ${text}`);
    for (const [text, count] of mix.failures) console.error(`  FAILED ${count}: ${text}`);
  }
  const peaks = ["member's peak MB", "agent's", "joiner's"];
  printTable(["loads", ...peaks, "answered", "refused", "failed", "longest small ms"], rows);
}

/** An empty member catches up, and is removed again. Resolves with its peak. */
async function join({ cluster, member }: Stage): Promise<number> {
  const label = cluster.members.nodes.length + 1;
  const joiner = await cluster.members.add({ label, flags: ["--join", member.rpcAddress] });
  joiner.launch();
  const hasJoined = async (): Promise<void> => assert.deepEqual(await notReadyReasons(joiner), []);
  await eventually("the new member is ready", hasJoined, 600_000);
  const peakMb = peakMegabytes(joiner.pid);
  await cluster.caucus("cluster", "remove", `${label}`);
  if (joiner.isRunning) await joiner.kill();
  return peakMb;
}

/** Resolves with the store's revision. It connects anew, because a full port closes idle connections. */
async function prepare({ endpoint }: Stage, all: readonly Keys[]): Promise<number> {
  const keeper = new GrpcDriver(endpoint);
  try {
    for (const keys of all) await fill(keeper, keys);
    return await keeper.revision();
  } finally {
    keeper.close();
  }
}

async function fill(keeper: GrpcDriver, [prefix, keys, bytes, character]: Keys): Promise<void> {
  const batch = Math.min(125, Math.floor(TRANSACTION_BYTES / bytes) || 1);
  const write = async (lane: number): Promise<void> => {
    for (let first = lane * batch; first < keys; first += 4 * batch) {
      const puts = Array.from({ length: batch }, (_, at) => ({
        key: `${prefix}${100_000 + first + at}`,
        value: character?.repeat(bytes) ?? randomBytes(0.75 * bytes).toString("base64"),
      }));
      await keeper.transact({ puts });
    }
  };
  await Promise.all([0, 1, 2, 3].map(write));
}
