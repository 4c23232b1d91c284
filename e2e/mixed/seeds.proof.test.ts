/** About five minutes of the mixed trial, with the same choices in every run. */
import { test } from "node:test";
import { whyNoDisks } from "@caucus/cli/testing";
import { chooseDisturbances, runTrial } from "./trial.ts";

/** The 300 TLS handshakes of a whole burst starve five processes on two cores. The long tests have it. */
const SMALL_BURST = { burstRanges: 15 };

for (let seed = 1; seed <= 10; seed++) {
  const names = chooseDisturbances(seed);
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
