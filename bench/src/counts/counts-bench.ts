/**
 * `npm run bench counts`: what a node does for each write. Unlike a throughput, these numbers hardly
 * depend on what else the machine is doing. They come from a cluster of their own, whose nodes have a
 * probe, and include what nodes do anyway, such as heartbeats.
 */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BenchCase, COUNTED_CASES } from "../product/bench-case.ts";
import { readProductOptions } from "../product/product-options.ts";
import { load, prepare, type RoundsOptions } from "../product/rounds.ts";
import { printTable } from "../report/print-table.ts";
import { startCaucus } from "../systems/caucus-system.ts";
import { withBuild } from "../systems/other-build.ts";
import type { System } from "../systems/system.ts";
import { type Counts, probeOptions, totalsOf } from "./node-totals.ts";
import { type CallCounter, findCallCounter } from "./system-calls.ts";

export interface CountsTable {
  readonly name: string;
  readonly note: string;
  readonly columns: readonly { readonly title: string; readonly counts: Counts }[];
}

export async function benchCounts(args: readonly string[]): Promise<void> {
  const { builds, cases, hasAllRows, rounds } = readProductOptions(args);
  const count = async (name: string, checkout?: string): Promise<void> =>
    printCounts(await countBuild(name, checkout, rounds, hasAllRows ? COUNTED_CASES : cases));
  if (builds.length === 0) await count("this build");
  for (const build of builds) await withBuild(build, (checkout) => count(build, checkout));
}

/** `checkout` is another built checkout. Linux only. */
export async function countBuild(
  name: string,
  checkout: string | undefined,
  options: RoundsOptions,
  cases: readonly BenchCase[] = COUNTED_CASES,
): Promise<CountsTable> {
  const counter = findCallCounter();
  await using folder = await mkdtempDisposable(join(tmpdir(), "caucus-probes-"));
  const system = await startCaucus(name, checkout, probeOptions(folder.path));
  const columns: CountsTable["columns"][number][] = [];
  try {
    for (const measured of cases) {
      if (!(await prepare([system], measured, options))) continue;
      const run = async (): Promise<number> =>
        (await load(system, measured, { durationMs: 2 * options.durationMs, warmUpMs: 0 })).answers;
      await run();
      const probed = await countByProbes(system, folder.path, run);
      const calls = counter === undefined ? [] : await countCalls(system, counter, run);
      const [leader = {}, ...followers] = probed.map((own, node) => ({ ...own, ...calls[node] }));
      const title = `${measured.operation}, ${measured.valueBytes} B, ${measured.connections} at ${measured.at}`;
      const follower = mapped(leader, (row) => meanOf(followers.map((counts) => counts[row] ?? 0)));
      columns.push({ title: `${title}: leader`, counts: leader });
      columns.push({ title: "follower", counts: follower });
    }
  } finally {
    await system.stop();
  }
  const note = counter?.note ?? "not counted, since neither perf nor strace is installed";
  return { name, note: `System calls are ${note}.`, columns };
}

export function printCounts({ columns, name, note }: CountsTable): void {
  const textOf = (count = 0): string => count.toFixed(count < 100 ? 2 : 0);
  console.log();
  printTable(
    [`${name}, for each operation`, ...columns.map(({ title }) => title)],
    Object.keys(columns[0]?.counts ?? {})
      .filter((row) => !row.startsWith("…") || columns.some(({ counts }) => counts[row] !== 0))
      .map((row) => [row, ...columns.map(({ counts }) => textOf(counts[row]))]),
  );
  console.log(`\n${note}`);
}

function mapped(counts: Counts, countOf: (row: string) => number): Counts {
  return Object.fromEntries(Object.keys(counts).map((row) => [row, countOf(row)]));
}

async function countByProbes(
  { nodes }: System,
  folder: string,
  run: () => Promise<number>,
): Promise<Counts[]> {
  const totals = (): Promise<Counts[]> =>
    Promise.all(nodes.map(({ pid }) => totalsOf(pid, folder)));
  // The first answer of a probe costs much, since it goes through all collections of the warm-up.
  await totals();
  const [before, answers, after] = [await totals(), await run(), await totals()];
  return after.map((own, node) =>
    mapped(own, (row) => ((own[row] ?? 0) - (before[node]?.[row] ?? 0)) / answers),
  );
}

async function countCalls(
  { nodes }: System,
  counter: CallCounter,
  run: () => Promise<number>,
): Promise<Counts[]> {
  const ends = await Promise.all(nodes.map(({ pid }) => counter.attach(pid)));
  const answers = await run();
  const totals = await Promise.all(ends.map((end) => end()));
  return totals.map((own) => mapped(own, (row) => (own[row] ?? 0) / answers));
}

function meanOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0) / numbers.length;
}
