import assert from "node:assert/strict";
import { Counters } from "../src/kernel/counters.ts";
import type { SimulationKind } from "../src/kernel/simulation-kind.ts";

/** The seed gives the same run a second time, although that one prints its trace. */
export async function assertRepeats(
  { simulate }: SimulationKind,
  seed: number,
  steps: number,
): Promise<void> {
  let lines = 0;
  const first = await simulate({ seed, steps });
  assert.deepEqual(await simulate({ seed, steps, print: () => lines++ }), first);
  assert.ok(lines > 100, `${lines} lines of trace`);
}

/** Runs the seeds from 1, which must differ, break no property and come to rest. Returns what happened. */
export async function countsOfCleanSeeds(
  { floors, name, simulate }: SimulationKind,
  seeds: number,
  steps: number,
): Promise<Readonly<Record<string, number>>> {
  const counters = new Counters<string>(floors);
  const hashes = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const result = await simulate({ seed, steps });
    const replay = `replay: npm run sim -- --${name} --seed ${seed} --steps ${steps}`;
    assert.equal(result.violation, undefined, replay);
    assert.ok(result.steps >= steps && result.restMs <= result.restMsMax, replay);
    counters.addAll(result.counts);
    hashes.add(result.traceHash);
  }
  assert.equal(hashes.size, seeds, "different seeds give different runs");
  return counters.counts;
}
