/** The one set of results from which docs/performance.md and its chart are generated. */
import { readFileSync } from "node:fs";
import { medianOf } from "../report/median.ts";
import type { Comparison } from "../runs/fresh-runs.ts";

export const RESULTS_FILE: URL = new URL("../../../results.json", import.meta.url);

export interface Results {
  readonly machine: string;
  readonly node: string;
  /** Whether the nodes have started from the code that V8 compiled during the build. */
  readonly hasCachedCode?: boolean;
  /** Their names and versions, Caucus first. */
  readonly systems: readonly string[];
  /** By the arguments of `npm run bench`. */
  readonly benches: Readonly<Record<string, Comparison>>;
}

type Unit = "ms" | "s" | "MB";

interface Group {
  readonly title: string;
  readonly command: string;
  /** The row's name on the page, its unit there, and how its name begins in the bench. */
  readonly rows: readonly (readonly [string, Unit, string])[];
}

/** Every row is a cost, so that all ratios point the same way. */
export const GROUPS: readonly Group[] = [
  {
    title: "A million values, each one third random bytes",
    command: "large --rows fill,restart,delete",
    rows: [
      ["peak memory", "MB", "peak memory, MB"],
      ["disk usage", "MB", "disk used"],
      ["restart after kill -9", "s", "restart after"],
      ["deleting half of the keys", "s", "delete half"],
    ],
  },
  {
    title: "A million values that don't compress",
    command: "large --rows fill,restart --random",
    rows: [
      ["peak memory", "MB", "peak memory, MB"],
      ["disk usage", "MB", "disk used"],
    ],
  },
  {
    title: "Reading a store of 100,000 values",
    command: "heavy --rows pages,lists,names,backup",
    rows: [
      ["three clients list all keys, in pages", "s", "three clients list all"],
      ["listing all key names, ten times", "s", "all names"],
      ["600 lists of 500 keys", "s", "600 lists"],
      ["a put during the 600 lists, median", "ms", "the bystander beside `lists`, median"],
      ["a put during the 600 lists, p99", "ms", "the bystander beside `lists`, p99"],
      ["a backup", "s", "a backup"],
    ],
  },
  {
    title: "Three new members, small values",
    command: "rest",
    rows: [
      ["a put of a single client", "ms", "one client's first"],
      ["30,000 puts of 64 clients", "s", "30,000 puts"],
      ["60,000 gets of 64 clients", "s", "60,000 linearizable gets"],
      ["from kill -9 of the leader to the next put", "ms", "from kill -9"],
      ["memory of a member at rest", "MB", "memory of the largest node at rest"],
    ],
  },
];

export interface ResultRow {
  readonly name: string;
  /** The median of each system, with its unit. */
  readonly figures: readonly string[];
  /** Caucus's cost divided by the other system's, in each run. */
  readonly ratios: readonly number[];
}

export function readResults(): Results {
  return JSON.parse(readFileSync(RESULTS_FILE, "utf8"));
}

export function rowsOf({ benches }: Results, { command, rows }: Group): ResultRow[] {
  return rows.map(([name, unit, start]) => {
    const [own, other] =
      Object.entries(benches[command] ?? {}).find(([row]) => row.startsWith(start))?.[1] ?? [];
    if (own === undefined || other === undefined)
      throw new Error(`the results lack "${start}" of ${command}; run: npm run bench record`);
    return {
      name,
      figures: [own, other].map(
        (runs) => `${rounded(medianOf(runs) / (unit === "s" ? 1_000 : 1))} ${unit}`,
      ),
      ratios: own.map((value, run) => value / Number(other[run])),
    };
  });
}

/** Runs differ too much for a third digit. */
export function rounded(value: number): string {
  return value.toLocaleString("en", { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
}
