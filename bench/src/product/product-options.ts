import { parseArgs } from "node:util";
import { type BenchCase, FULL_CASES, SHORT_CASES } from "./bench-case.ts";
import { type RoundsOptions, WARM_UP_REQUESTS } from "./rounds.ts";

const SHORT = { cases: SHORT_CASES, rounds: 6, durationMs: 800 };
const FULL = { cases: FULL_CASES, rounds: 6, durationMs: 3_300 };

export interface ProductOptions {
  /** Commits, or folders of built checkouts. */
  readonly builds: readonly string[];
  readonly cases: readonly BenchCase[];
  /** Whether `--rows` is absent. */
  readonly hasAllRows: boolean;
  readonly rounds: RoundsOptions;
}

export function readProductOptions(args: readonly string[]): ProductOptions {
  const { positionals, values } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      full: { type: "boolean" },
      together: { type: "boolean" },
      build: { type: "string", multiple: true },
      rows: { type: "string" },
      rounds: { type: "string" },
      "round-ms": { type: "string" },
      "warm-up": { type: "string" },
    },
  });
  const { cases, durationMs, rounds } = values.full === true ? FULL : SHORT;
  const rows = values.rows?.split(",").map((row) => readCount("--rows", row, cases.length));
  return {
    builds: [...positionals, ...(values.build ?? [])],
    cases: cases.filter((_, place) => rows?.includes(place + 1) ?? true),
    hasAllRows: rows === undefined,
    rounds: {
      rounds: readCount("--rounds", values.rounds ?? rounds, 1_000),
      durationMs: readCount("--round-ms", values["round-ms"] ?? durationMs, 600_000),
      warmUpRequests: readCount("--warm-up", values["warm-up"] ?? WARM_UP_REQUESTS, 10_000_000),
      isTogether: values.together === true,
    },
  };
}

export function readCount(flag: string, given: string | number, max: number): number {
  const count = Number(given);
  if (Number.isInteger(count) && count >= 1 && count <= max) return count;
  throw usageError(`${flag} must be an integer from 1 to ${max}, not "${given}"`);
}

/** An error that is printed without its stack, like those of `parseArgs`. */
export function usageError(message: string): Error {
  return Object.assign(new Error(message), { code: "ERR_PARSE_ARGS_INVALID_OPTION_VALUE" });
}
