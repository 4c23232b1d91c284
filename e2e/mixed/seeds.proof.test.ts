/** About five minutes of the mixed trial, with the same choices in every run. */
import { test } from "node:test";
import { whyNoDisks } from "@caucus/cli/testing";
import { DISTURBANCES } from "./disturbances.ts";
import { chooseDisturbances, runTrial } from "./trial.ts";

/** The 300 TLS handshakes of a whole burst starve five processes on two cores. The long tests have it. */
const SMALL_BURST = { burstRanges: 15 };

/** Further disturbances are added to a seed, so that the combinations which have found faults stay. */
const DRAWN = Object.keys(DISTURBANCES).slice(0, 10);
const ADDED: Readonly<Record<number, readonly string[]>> = { 4: ["slow clients"], 8: ["revert"] };

for (let seed = 1; seed <= 10; seed++) {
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
