/** Command line of the simulator: replays one seed, runs many, or shows that mutants are caught. */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import type { SimulationKind } from "./kernel/simulation-kind.ts";
import { changedSince, withMutantsOf } from "./run/changed-mutants.ts";
import { KINDS } from "./run/kinds.ts";
import { runMutants } from "./run/run-mutants.ts";
import { runSeeds } from "./run/run-seeds.ts";

const USAGE = `Usage:
  npm run sim -- --seed 7              replay one seed with a readable trace
  npm run sim -- --seeds 1000          run many seeds, and compare the counts with their floors
  npm run sim -- --mutants             show that every mutant is caught
Options:
  --raft, --gossip, --nodes, --registry, --autopilot   only this one of the simulations
  --from N     the first seed of many (default 1)
  --steps N    events of the safety phase of each seed (default 10000)
  --jobs N     processes (default: one per core)
  --quiet      with --seed: no trace, only the result
  --only TEXT  with --mutants: only those whose name contains TEXT
  --changed C  with --mutants: only those of source files that differ from the commit C
  --record     with --mutants: note the seed that catches each, which later runs try first`;

const DEFAULT_STEPS = 10_000;

function numberOf(name: string, text: string | undefined, fallback: number): number {
  if (text === undefined) return fallback;
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new Error(`--${name} must be a positive integer, not ${text}`);
}

interface Replay {
  readonly seed: number;
  readonly steps: number;
  readonly isQuiet: boolean;
}

async function replay(kind: SimulationKind, { seed, steps, isQuiet }: Replay): Promise<boolean> {
  const print = (line: string): void => console.log(line);
  const result = await kind.simulate({ seed, steps, ...(isQuiet ? {} : { print }) });
  console.log(JSON.stringify({ kind: kind.name, ...result }, null, 2));
  return result.violation === undefined;
}

/** Calls `run` for every kind, even after a failure. Returns whether all calls returned true. */
async function all(
  kinds: readonly SimulationKind[],
  run: (kind: SimulationKind) => Promise<boolean>,
): Promise<boolean> {
  let isClean = true;
  for (const kind of kinds) isClean = (await run(kind)) && isClean;
  return isClean;
}

async function main(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      seed: { type: "string" },
      seeds: { type: "string" },
      mutants: { type: "boolean" },
      raft: { type: "boolean" },
      gossip: { type: "boolean" },
      nodes: { type: "boolean" },
      autopilot: { type: "boolean" },
      registry: { type: "boolean" },
      from: { type: "string" },
      steps: { type: "string" },
      jobs: { type: "string" },
      quiet: { type: "boolean" },
      only: { type: "string" },
      changed: { type: "string" },
      record: { type: "boolean" },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) {
    console.log(USAGE);
    return true;
  }
  const stray = (["only", "changed", "record"] as const).find((name) => name in values);
  if (stray !== undefined && values.mutants !== true) throw new Error(`--${stray} needs --mutants`);
  const steps = numberOf("steps", values.steps, DEFAULT_STEPS);
  const from = numberOf("from", values.from, 1);
  const jobs = numberOf("jobs", values.jobs, availableParallelism());
  const chosen = KINDS.filter(({ name }) => values[name] === true);
  const kinds = chosen.length > 0 ? chosen : KINDS;
  if (values.seed !== undefined) {
    const request = {
      seed: numberOf("seed", values.seed, 1),
      steps,
      isQuiet: values.quiet === true,
    };
    return await all(kinds, (kind) => replay(kind, request));
  }
  if (values.mutants === true) {
    const isRecording = values.record === true;
    const changed = values.changed === undefined ? undefined : changedSince(values.changed);
    const hunted =
      changed === undefined ? kinds : kinds.map((kind) => withMutantsOf(changed, kind));
    return await runMutants({ kinds: hunted, jobs, steps, only: values.only, isRecording });
  }
  if (values.seeds !== undefined) {
    const range = { from, seeds: numberOf("seeds", values.seeds, 1), steps, jobs };
    return await all(kinds, (kind) => runSeeds(kind, range));
  }
  console.log(USAGE);
  return false;
}

main().then(
  (isClean) => {
    process.exitCode = isClean ? 0 : 1;
  },
  (error: unknown) => {
    console.error(error instanceof Error ? error.message : error);
    console.error(USAGE);
    process.exitCode = 2;
  },
);
