/** A few minutes of the mixed trial. A seed makes the same choices in every run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sampled } from "@caucus/base/testing";
import { whyNoDisks } from "@caucus/cli/testing";
import { DISTURBANCES } from "./disturbances.ts";
import { chooseDisturbances, runTrial } from "./trial.ts";

/**
 * The 300 TLS handshakes of a whole burst starve five processes on two cores, and a limit in seconds
 * needs an idle machine. The long tests have both.
 */
const SMALL_BURST = { burstRanges: 15, heldUpRounds: 3 };

/** Further disturbances are added to a seed, so that the combinations which have found faults stay. */
const DRAWN = Object.keys(DISTURBANCES).slice(0, 10);
const ADDED: Readonly<Record<number, readonly string[]>> = { 4: ["slow clients"], 8: ["revert"] };

/** No other seed has a burst, so this one is in every sample. */
const BURST_SEED = 3;
const OTHERS = [1, 2, 4, 5, 6, 7, 8, 9, 10];
assert.ok(chooseDisturbances(BURST_SEED, DRAWN).includes("burst"), "no burst would run");

for (const seed of [BURST_SEED, ...sampled(OTHERS, 4)]) {
  const names = [...chooseDisturbances(seed, DRAWN), ...(ADDED[seed] ?? [])];
  const fillsDisks = names.includes("full disk");
  // Small values would take minutes to fill a disk. And a compaction of RocksDB sometimes uses up the
  // reserve of so small a disk (docs/operating/storage.md), so only the long tests try that.
  test(`seed ${seed}: ${names.join(", ")}`, { skip: fillsDisks && whyNoDisks("ext4") }, (t) =>
    runTrial(t, seed, names, {
      ...SMALL_BURST,
      ...(fillsDisks && { engine: "lmdb", valueBytes: 1_000 }),
    }),
  );
}
