/** Measures fresh processes of two systems in turn, and prints the medians of their runs. */
import { etcdVersion } from "@caucus/base/testing";
import { CallError } from "@caucus/grpc";
import { readCount, usageError } from "../product/product-options.ts";
import { medianOf } from "../report/median.ts";
import { printTable } from "../report/print-table.ts";
import { ownName, startCaucus } from "../systems/caucus-system.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { withBuild } from "../systems/other-build.ts";
import { processorMicros } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";

/** The options of `parseArgs` that all these benches have. */
export const RUN_OPTIONS = {
  runs: { type: "string", default: "3" },
  build: { type: "string" },
  "no-etcd": { type: "boolean" },
} as const;

export interface RunOptions {
  readonly runs: string;
  /** The engine of Caucus. */
  readonly storage?: string | undefined;
  /** The `--memory-mb` of Caucus. */
  readonly "memory-mb"?: string | undefined;
  readonly build?: string | undefined;
  readonly "no-etcd"?: boolean | undefined;
}

type Start = (size: number) => Promise<System>;

interface Figure {
  readonly value: number;
  /** Why there is no value. */
  readonly failure?: string;
  /** Processor time while the value was measured: of all nodes, and of this process. */
  readonly nodesMs?: number;
  readonly clientMs?: number;
}

/** One run of one system. */
export class Turn {
  /** By the title of their row. */
  readonly figures: Map<string, Figure> = new Map();
  readonly #start: Start;
  readonly #name: string;

  constructor(name: string, start: Start) {
    this.#name = name;
    this.#start = start;
  }

  async withSystem(size: number, body: (system: System) => Promise<void>): Promise<void> {
    const system = await this.#start(size);
    try {
      await body(system);
    } finally {
      await system.stop();
    }
  }

  /** The figure is the number that `body` gives, or else its duration in ms. */
  async measure(system: System, title: string, body: () => Promise<unknown>): Promise<void> {
    const [nodesBeforeMs, ownBefore] = [processorMsOf(system), process.cpuUsage()];
    const beganMs = performance.now();
    const given = await body();
    const value = typeof given === "number" ? given : performance.now() - beganMs;
    const own = process.cpuUsage(ownBefore);
    const nodesMs = processorMsOf(system) - nodesBeforeMs;
    this.#record(title, { value, nodesMs, clientMs: (own.user + own.system) / 1_000 });
  }

  /** Like `measure`, but an error becomes the row's text. Any but a refusal sets the exit code. */
  async attempt(system: System, title: string, body: () => Promise<unknown>): Promise<boolean> {
    try {
      await this.measure(system, title, body);
      return true;
    } catch (error) {
      this.fail(title, error);
      return false;
    }
  }

  fail(title: string, error: unknown): void {
    const isRefusal = error instanceof CallError;
    if (!isRefusal) process.exitCode = 1;
    const reason = (error as Error).message.replace(/[\s|]+/g, " ");
    this.#record(title, {
      value: Number.NaN,
      failure: `${isRefusal ? "refused" : "FAILED"}: ${reason}`,
    });
  }

  note(title: string, value: number): void {
    this.#record(title, { value });
  }

  /** The table comes only after all runs, which can take an hour. */
  #record(title: string, figure: Figure): void {
    this.figures.set(title, figure);
    console.error(`${this.#name}: ${title}: ${figure.failure ?? figure.value.toFixed(2)}`);
  }
}

export function processorMsOf({ nodes }: System): number {
  return nodes.reduce((sum, { pid }) => sum + processorMicros(pid), 0) / 1_000;
}

/** The rows that `flag` names, or all. */
export function readRows<Row extends string>(
  all: readonly Row[],
  given?: string,
  flag = "--rows",
): readonly Row[] {
  const names = given?.split(",") ?? all;
  const unknown = names.find((name) => !all.some((row) => row === name));
  if (unknown === undefined) return all.filter((row) => names.includes(row));
  throw usageError(`${flag} must be some of ${all.join(",")}, not "${unknown}"`);
}

/** By the title of a row: for each system, the figure of each run, or NaN if that has failed. */
export type Comparison = Readonly<Record<string, number[][]>>;

export async function compareFresh(
  title: string,
  options: RunOptions,
  run: (turn: Turn) => Promise<void>,
): Promise<Comparison> {
  const runs = readCount("--runs", options.runs, 100);
  const flags = (["storage", "memory-mb"] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}`, options[name]],
  );
  const compare = async (...others: readonly (readonly [string, Start])[]): Promise<Comparison> => {
    const own: Start = (size) => startCaucus(ownName(), undefined, [], size, flags);
    const sides = [[ownName(), own] as const, ...others].map(([name, start]) => ({
      name,
      turns: Array.from({ length: runs }, () => new Turn(name, start)),
    }));
    for (let at = 0; at < runs; at++) {
      for (const { turns } of at % 2 === 0 ? sides : sides.toReversed())
        await run(turns[at] as Turn);
    }
    return printSides(title, sides);
  };
  const { build } = options;
  if (build !== undefined) {
    return withBuild(build, (checkout) =>
      compare([build, (size) => startCaucus(build, checkout, [], size, flags)]),
    );
  }
  const version = options["no-etcd"] === true ? undefined : await etcdVersion();
  if (version === undefined) return compare();
  return compare([`etcd ${version}`, (size) => startEtcdSystem("etcd", size)]);
}

function printSides(title: string, sides: readonly { name: string; turns: Turn[] }[]): Comparison {
  const comparison: Record<string, number[][]> = {};
  const short = (value: number): string => value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0);
  const titles = sides.flatMap(({ turns }) => turns.flatMap(({ figures }) => [...figures.keys()]));
  const rows = [...new Set(titles)].map((row) => {
    const failures = sides.map(({ turns }) =>
      turns.map(({ figures }) => figures.get(row)?.failure).find(Boolean),
    );
    const all = (field: Exclude<keyof Figure, "failure">): number[][] =>
      sides.map(({ turns }) => turns.map(({ figures }) => figures.get(row)?.[field] ?? Number.NaN));
    comparison[row] = all("value");
    const [own = [], other] = comparison[row];
    const ratios = own.map((value, at) => value / (other?.[at] ?? Number.NaN));
    const used = [all("nodesMs"), all("clientMs")].map((each) => each.map(medianOf));
    return [
      row,
      ...all("value").map(
        (values, side) =>
          failures[side] ?? (values.some(Number.isNaN) ? "" : short(medianOf(values))),
      ),
      ratios.some(Number.isNaN)
        ? ""
        : `${short(medianOf(ratios))} (${ratios.map(short).join(", ")})`,
      ...used.map((ms) => (ms.some(Number.isNaN) ? "" : ms.map(Math.round).join("; "))),
    ];
  });
  const names = sides.map(({ name }) => name);
  printTable([title, ...names, "ratio (each run)", "CPU ms of nodes", "of the client"], rows);
  console.log();
  return comparison;
}
