import assert from "node:assert/strict";
import { test } from "node:test";
import type { CaseResult } from "./rounds.ts";
import { linesOfMedians } from "./runs.ts";

function run(own: readonly number[], other: readonly number[]): CaseResult {
  const rest = { answers: 1, medianMs: 2, p99Ms: 3, p999Ms: 4, megabytes: 7 };
  const roundsOf = (rates: readonly number[]): CaseResult["systems"][number]["rounds"] =>
    rates.map((perSecond) => ({ perSecond, processorMicros: 5, generatorMicros: 6, ...rest }));
  return {
    measured: { operation: "write", connections: 1, at: "leader", valueBytes: 100 },
    systems: [
      { name: "a", rounds: roundsOf(own) },
      { name: "b", rounds: roundsOf(other) },
    ],
  };
}

test("several runs give the median of their medians, and of their paired ratios", () => {
  const runs = [run([10, 20, 90], [10, 40, 30]), run([30], [10]), run([80], [40])];
  assert.deepEqual(linesOfMedians(runs).split("\n"), [
    "| write | 1 | leader | 100 B | a | 30 (20 to 80) |  | 2.0 | 3.0 | 4.0 | 5 | 6 | 7 |  |",
    "| write | 1 | leader | 100 B | b | 30 (10 to 40) | × 2.00 (1.00, 3.00, 2.00) | 2.0 | 3.0 | 4.0 | 5 | 6 | 7 | × 1.00 |",
  ]);
});
