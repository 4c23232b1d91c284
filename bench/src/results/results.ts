/** The one set of results from which docs/performance.md, its chart and bench/results.md are generated. */
import { readFileSync } from "node:fs";
import { medianOf } from "../report/median.ts";
import type { Comparison } from "../runs/fresh-runs.ts";

export const RESULTS_FILE: URL = new URL("../../results.json", import.meta.url);

/** The arguments of `npm run bench` behind each part of the results. */
export const COMMANDS = {
  wide: "wide --rows grpc,consul,dns --runs 3",
  apart: "round-trips --round-trip-ms 2,10,40",
  large: "large --rows fill,restart,delete",
  random: "large --rows fill,restart --random",
  lists: "heavy --rows lists",
  rest: "rest --rows rest,load,failover",
} as const;

export type Part = keyof typeof COMMANDS;

/** What all parts have in common. */
export interface Conditions {
  readonly machine: string;
  readonly node: string;
  /** Whether the nodes have started from the code that V8 compiled during the build. */
  readonly hasCachedCode: boolean;
  /** Their names and versions: Caucus, etcd and Consul. */
  readonly systems: readonly string[];
}

export interface Results {
  readonly conditions: Conditions;
  readonly parts: Partial<Record<Part, { readonly command: string; readonly rows: Comparison }>>;
}

export function readResults(): Results {
  return JSON.parse(readFileSync(RESULTS_FILE, "utf8"));
}

export function rowsOf({ parts }: Results, part: Part): Comparison {
  const rows = parts[part]?.rows;
  if (rows === undefined) throw new Error(`the results lack a part: npm run bench record ${part}`);
  return rows;
}

/** The figure of each run: of Caucus, and of the other system. */
export function runsOf(results: Results, part: Part, start: string): readonly number[][] {
  const found = Object.entries(rowsOf(results, part)).find(([row]) => row.startsWith(start));
  if (found === undefined) throw new Error(`the results of ${part} lack "${start}"`);
  return found[1];
}

/** The two systems of one run have met about the same speed of the machine, so each run has its own ratio. */
export function ratioOf([own = [], other = []]: readonly number[][]): number {
  return medianOf(own.map((value, run) => value / Number(other[run])));
}

/** Runs differ too much for a third digit. */
export function rounded(value: number): string {
  return value.toLocaleString("en", { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
}
