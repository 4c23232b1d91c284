import { parseArgs } from "node:util";
import { type BenchCase, FULL_CASES, SHORT_CASES } from "./bench-case.ts";
import type { RoundsOptions } from "./rounds.ts";

const SHORT = { cases: SHORT_CASES, rounds: 5, durationMs: 1_200 };
const FULL = { cases: FULL_CASES, rounds: 5, durationMs: 4_000 };

export interface ProductOptions {
  /** Commits, or folders of built checkouts. */
  readonly builds: readonly string[];
  readonly cases: readonly BenchCase[];
  readonly rounds: RoundsOptions;
  readonly json: string | undefined;
  readonly html: string | undefined;
}

export function readProductOptions(args: readonly string[]): ProductOptions {
  const { positionals, values } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      full: { type: "boolean" },
      rows: { type: "string" },
      rounds: { type: "string" },
      "round-ms": { type: "string" },
      json: { type: "string" },
      html: { type: "string" },
    },
  });
  const { cases, durationMs, rounds } = values.full === true ? FULL : SHORT;
  const rows = values.rows?.split(",").map((row) => readCount("--rows", row, cases.length));
  return {
    builds: positionals,
    cases: cases.filter((_, place) => rows?.includes(place + 1) ?? true),
    rounds: {
      rounds: readCount("--rounds", values.rounds ?? rounds, 1_000),
      durationMs: readCount("--round-ms", values["round-ms"] ?? durationMs, 600_000),
    },
    json: values.json,
    html: values.html,
  };
}

function readCount(flag: string, given: string | number, max: number): number {
  const count = Number(given);
  if (Number.isInteger(count) && count >= 1 && count <= max) return count;
  const error = new Error(`${flag} must be an integer from 1 to ${max}, not "${given}"`);
  throw Object.assign(error, { code: "ERR_PARSE_ARGS_INVALID_OPTION_VALUE" });
}
