import type { Mutant } from "../kernel/mutant.ts";
import type { SimulationKind, SimulationResult } from "../kernel/simulation-kind.ts";
import { readKillingSeeds, recordKillingSeed } from "./killing-seeds.ts";
import { runSeedProcesses } from "./seed-processes.ts";

/** Each mutant must be caught within this many seeds. */
export const MUTANT_SEEDS_MAX = 400;

export interface MutantOptions {
  readonly kinds: readonly SimulationKind[];
  /** Number of mutants to run in parallel. */
  readonly jobs: number;
  readonly steps: number;
  /** Only mutants whose name contains this. */
  readonly only: string | undefined;
  /** Whether to note the seed that catches each mutant, for the next run. Default false. */
  readonly isRecording?: boolean;
  /** Time for finding new seeds, after each mutant has run on its recorded one. Default: no limit. */
  readonly searchMs?: number;
  /** Defaults to the console. */
  readonly print?: (line: string) => void;
}

interface Hunt {
  readonly kind: SimulationKind["name"];
  readonly mutant: Mutant;
  /** The seeds to try next. */
  readonly from: number;
  readonly seeds: number;
  readonly isRecorded: boolean;
}

/** Searches take turns after this many seeds, so that a long one leaves time for the others. */
const TURN_SEEDS = 20;

/**
 * Time after which a silent worker counts as hanging, in ms. A mutant that hangs the simulator does
 * not count as caught.
 */
const SILENCE_MS = 120_000;

/**
 * Runs each mutant on its recorded seed, and then searches seeds for those that were not caught.
 * Returns whether none has survived. A search that runs out of time is listed, and is no survivor.
 */
export async function runMutants(options: MutantOptions): Promise<boolean> {
  const { print = console.log, searchMs = Number.POSITIVE_INFINITY, steps } = options;
  const waiting = recordedHunts(options);
  const count = waiting.length;
  print(`${count} mutants, each within ${MUTANT_SEEDS_MAX} seeds of ${steps} steps:\n`);
  const [survivors, unfinished, stale]: [string[], string[], string[]] = [[], [], []];
  // A broken simulation fails every seed, so its recorded seeds count only once one has passed unchanged.
  const working = new Set<Hunt["kind"]>();
  let endMs = Number.POSITIVE_INFINITY;
  const isLate = (): boolean => performance.now() >= endMs;
  const follow = async (hunt: Hunt): Promise<void> => {
    const { name } = hunt.mutant;
    if (!hunt.isRecorded) endMs = Math.min(endMs, performance.now() + searchMs);
    if (isLate()) return void unfinished.push(`UNFINISHED: ${name}, before seed ${hunt.from}`);
    const { last, problem } = await runHunt(hunt, steps, isLate);
    if (last?.violation !== undefined) {
      const { message, property } = last.violation;
      const isTrusted = hunt.isRecorded && working.has(hunt.kind);
      if (!isTrusted && !(await passesUnchanged(hunt.kind, last.seed, steps))) {
        return void survivors.push(`UNPROVEN: ${name}: seed ${last.seed} fails without it too`);
      }
      working.add(hunt.kind);
      print(`${name.padEnd(54)} seed ${String(last.seed).padEnd(4)} ${property}: ${message}`);
      if (options.isRecording === true) recordKillingSeed(name, last.seed);
      else if (!hunt.isRecorded) stale.push(`STALE: ${name}, now caught by seed ${last.seed}`);
      return;
    }
    const from = hunt.isRecorded ? 1 : (last?.seed ?? 0) + 1;
    if (problem !== undefined || from > MUTANT_SEEDS_MAX) {
      survivors.push(`SURVIVED: ${name}: ${problem ?? `${MUTANT_SEEDS_MAX} seeds found nothing`}`);
    } else waiting.push({ ...hunt, from, seeds: TURN_SEEDS, isRecorded: false });
  };
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) await follow(next);
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  print(`\n${count - survivors.length - unfinished.length} of ${count} mutants killed.`);
  for (const line of [...stale, ...unfinished, ...survivors]) print(line);
  if (stale.length + unfinished.length > 0) {
    print("To record fresh seeds: npm run sim -- --mutants --record");
  }
  return survivors.length === 0;
}

function recordedHunts({ kinds, only = "" }: MutantOptions): Hunt[] {
  const killers = readKillingSeeds();
  return kinds.flatMap(({ mutants, name: kind }) =>
    mutants
      .filter(({ name }) => name.includes(only))
      .map((mutant) => {
        const from = killers.get(mutant.name) ?? 1;
        return { kind, mutant, from, seeds: 1, isRecorded: true };
      }),
  );
}

/** Runs seeds until one catches the mutant. `problem` is a failure of the worker itself. */
async function runHunt(
  { from, kind, mutant, seeds }: Hunt,
  steps: number,
  isLate: () => boolean,
): Promise<{ last: SimulationResult | undefined; problem: string | undefined }> {
  let last: SimulationResult | undefined;
  const problem = await runSeedProcesses(
    { kind, from, seeds, steps, jobs: 1 },
    {
      mutant,
      silenceMs: SILENCE_MS,
      onResult(result) {
        last = result;
        return result.violation === undefined && !isLate();
      },
    },
  );
  return { last, problem };
}

/** A seed that also fails on the real code has found a bug, and says nothing about a mutant. */
async function passesUnchanged(
  kind: SimulationKind["name"],
  seed: number,
  steps: number,
): Promise<boolean> {
  let hasPassed = false;
  await runSeedProcesses(
    { kind, from: seed, seeds: 1, steps, jobs: 1 },
    {
      silenceMs: SILENCE_MS,
      onResult({ violation }) {
        hasPassed = violation === undefined;
        return true;
      },
    },
  );
  return hasPassed;
}
