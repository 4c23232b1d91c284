/** `npm run bench wide`: every feature through every interface, with the worst ratio first. */
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { etcdVersion, installed } from "@caucus/base/testing";
import { readCount, usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import type { Comparison } from "../runs/fresh-runs.ts";
import { ownName } from "../systems/caucus-system.ts";
import { consulName } from "../systems/consul-system.ts";
import { withBuild } from "../systems/other-build.ts";
import { caucusOf, startConsulCluster, startEtcd } from "./clusters.ts";
import { textOf } from "./input.ts";
import { measureRows, type Outcome, type Outcomes } from "./measure.ts";
import {
  type Contender,
  type Contenders,
  inputOf,
  nameOf,
  planRows,
  type Row,
  type Side,
  selectRows,
} from "./plan.ts";

const OPTIONS = {
  seed: { type: "string" },
  rows: { type: "string" },
  runs: { type: "string", default: "1" },
  scale: { type: "string", default: "1" },
  build: { type: "string" },
  peer: { type: "string" },
  json: { type: "string" },
} as const;

interface Figure {
  readonly name: string;
  /** The median, or NaN if a run has failed. */
  readonly ms: number;
  readonly runs: readonly Outcome[];
}

interface Result {
  readonly row: string;
  readonly input: string;
  readonly ratio: number;
  readonly own: Figure;
  readonly peer: Figure | undefined;
}

/** Resolves with the rows that have a peer of their own. */
export async function benchWide(args: readonly string[]): Promise<Comparison> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const { seed = `${randomInt(1_000_000)}` } = values;
  const [runs, scale] = [readCount("--runs", values.runs, 100), Number(values.scale)];
  if (!(scale > 0 && scale <= 5))
    throw usageError(`--scale must be a number above 0 and up to 5, not "${values.scale}"`);
  const comparison: Record<string, number[][]> = {};
  const results = await withContender(values.build, (own) =>
    withContender(values.peer, async (build) => {
      const peers = values.peer === undefined ? await installedPeers() : { build };
      const all = planRows({ own, ...peers }, seed, scale);
      const rows = values.rows === undefined ? all : selectRows(all, values.rows);
      const names = [own, ...Object.values(peers)].map(({ name }) => name).join(", ");
      console.log(`${names}; Node.js ${process.versions.node}; --seed ${seed} --scale ${scale}\n`);
      const outcomesOf = await measureRows(rows, runs);
      for (const row of rows) {
        if (row.peer !== undefined)
          comparison[nameOf(row)] = [row.own, row.peer].map((side) =>
            outcomesOf(side, row).map(msOf),
          );
      }
      return resultsOf(rows, outcomesOf);
    }),
  );
  printTable(
    ["ratio", "row", "ms", "beside", "its ms", "input"],
    results.map(({ row, input, ratio, own, peer }) => {
      return [short(ratio), row, cellOf(own), peer?.name ?? "", peer ? cellOf(peer) : "", input];
    }),
  );
  if (results.some(hasFailed)) process.exitCode = 1;
  if (values.json !== undefined)
    writeFileSync(values.json, JSON.stringify({ seed, scale, results }, undefined, 2));
  return comparison;
}

function msOf(run: Outcome): number {
  return "ms" in run ? run.ms : Number.NaN;
}

function withContender<Value>(
  build: string | undefined,
  body: (contender: Contender) => Promise<Value>,
): Promise<Value> {
  if (build === undefined) return body({ name: ownName(), start: caucusOf() });
  return withBuild(build, (checkout) => body({ name: build, start: caucusOf(checkout) }));
}

async function installedPeers(): Promise<Pick<Contenders, "etcd" | "consul">> {
  const etcd = await etcdVersion();
  return {
    ...(etcd !== undefined && { etcd: { name: `etcd ${etcd}`, start: startEtcd } }),
    ...(installed("consul") && { consul: { name: consulName(), start: startConsulCluster } }),
  };
}

function resultsOf(rows: readonly Row[], outcomesOf: Outcomes): Result[] {
  const figureOf = (side: Side, row: Row): Figure => {
    const runs = outcomesOf(side, row);
    const times = runs.map(msOf);
    return { name: side.name, ms: times.some(Number.isNaN) ? Number.NaN : medianOf(times), runs };
  };
  const fastestOther = (row: Row): Figure | undefined =>
    rows
      .filter(({ work, step, own }) => work === row.work && step === row.step && own !== row.own)
      .filter(({ own }) => own.way.isCommand === row.own.way.isCommand)
      .map(({ own }) => figureOf(own, row))
      .filter(({ ms }) => ms > 0)
      .sort((left, right) => left.ms - right.ms)[0];
  const rank = (result: Result): number =>
    hasFailed(result) ? Number.MAX_VALUE : result.ratio || 0;
  return rows
    .map((row) => {
      const own = figureOf(row.own, row);
      const peer = row.peer === undefined ? fastestOther(row) : figureOf(row.peer, row);
      const [input, ratio] = [textOf(inputOf(row.work, row.own.way)), own.ms / Number(peer?.ms)];
      return { row: nameOf(row), input, ratio, own, peer };
    })
    .sort((left, right) => rank(right) - rank(left));
}

function hasFailed({ own, peer }: Result): boolean {
  return Number.isNaN(own.ms) || Number.isNaN(peer?.ms);
}

function cellOf({ ms, runs }: Figure): string {
  const failed = runs.find((run) => "failure" in run);
  return failed === undefined ? short(ms) : `FAILED: ${failed.failure}`;
}

function short(value: number): string {
  return Number.isNaN(value) ? "" : value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0);
}
