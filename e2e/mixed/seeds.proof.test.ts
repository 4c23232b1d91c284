/** A few minutes of the mixed trial, with the same choices in every run. */
import { test } from "node:test";
import { sampled } from "@caucus/base/testing/internal";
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

/** The first five have every disturbance but the burst, whose limit on delays needs an idle machine. */
const SEEDS = [1, 4, 5, 6, 8, 2, 3, 7, 9, 10];

for (const seed of sampled(SEEDS, 5)) {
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
