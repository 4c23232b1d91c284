/** `npm run bench -- medians [--counts] RUN.json…`: the tables of several runs as one. */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { type CountsTable, mapped, printCounts } from "../counts/counts-bench.ts";
import { medianOf } from "../report/median.ts";
import { median, pairedRatios } from "./figures.ts";
import { usageError } from "./product-options.ts";
import type { CaseResult, Measurement } from "./rounds.ts";
import { tableHead, tableLines } from "./table.ts";

/** What `--json` writes. */
export interface Run {
  readonly surroundings: Readonly<Record<string, string>>;
  readonly results: readonly CaseResult[];
  readonly counts: readonly CountsTable[];
}

type Runs = readonly [Run, ...Run[]];

/** The rates and latencies. With `--counts`, the counts instead, which belong on another page. */
export async function printMedians(args: readonly string[]): Promise<void> {
  const { positionals, values } = parseArgs({
    args: [...args],
    options: { counts: { type: "boolean" } },
    allowPositionals: true,
  });
  const runs = readRuns(positionals);
  if (values.counts) printMedianCounts(runs);
  else printMedianRates(runs);
}

function readRuns(files: readonly string[]): Runs {
  const runs = files.map((file) => JSON.parse(readFileSync(file, "utf8")) as Run);
  const [first, ...others] = runs;
  if (first === undefined) throw usageError("name the files that --json has written");
  const other = runs.findIndex((run) => shapeOf(run) !== shapeOf(first));
  if (other !== -1) throw usageError(`${files[other]} has other rows or systems than ${files[0]}`);
  return [first, ...others];
}

function printMedianRates(runs: Runs): void {
  const [first] = runs;
  for (const [name, text] of Object.entries(first.surroundings)) console.log(`- ${name}: ${text}`);
  console.log(`- runs: ${runs.length}; their medians, with each run's ratio in brackets`);
  console.log(`\n${tableHead("run")}`);
  for (const row of first.results.keys()) {
    console.log(linesOfMedians(runs.map(({ results }) => results[row] as CaseResult)));
  }
}

function printMedianCounts(runs: Runs): void {
  for (const [place, table] of runs[0].counts.entries()) {
    const columns = table.columns.map(({ counts, title }, column) => {
      const all = runs.map((run) => run.counts[place]?.columns[column]?.counts);
      return { title, counts: mapped(counts, (row) => medianOf(all.map((of) => of?.[row] ?? 0))) };
    });
    printCounts({ ...table, columns });
  }
}

/** The lines of one row, from its results in each run. */
export function linesOfMedians(results: readonly CaseResult[]): string {
  const { measured, systems } = results[0] as CaseResult;
  const medians = systems.map(({ name }, place) => ({
    name,
    rounds: results.map((result) => mediansOf(result.systems[place]?.rounds ?? [])),
  }));
  const compared = systems.slice(1).map((_, place) => {
    const each = results.map((result) => medianOf(pairedRatios(result)[place] ?? []));
    return `× ${medianOf(each).toFixed(2)} (${each.map((ratio) => ratio.toFixed(2)).join(", ")})`;
  });
  return tableLines({ measured, systems: medians }, compared);
}

function mediansOf(rounds: readonly Measurement[]): Measurement {
  const fields = Object.keys(rounds[0] ?? {}) as (keyof Measurement)[];
  const entries = fields.map((field) => [field, median(rounds, field)]);
  return Object.fromEntries(entries) as Record<keyof Measurement, number>;
}

function shapeOf({ counts, results }: Run): string {
  const rows = results.map(({ measured, systems }) => [measured, systems.map(({ name }) => name)]);
  return JSON.stringify([rows, counts.map(({ name }) => name)]);
}
