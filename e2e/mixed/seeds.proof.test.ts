/** About five minutes of the mixed trial, with the same choices in every run. */
import { test } from "node:test";
import { whyNoDisks } from "@caucus/cli/testing";
import { chooseDisturbances, runTrial } from "./trial.ts";

for (let seed = 1; seed <= 10; seed++) {
  const names = chooseDisturbances(seed);
  const fillsDisks = names.includes("full disk");
  // Small values would take minutes to fill a disk.
  test(`seed ${seed}: ${names.join(", ")}`, { skip: fillsDisks && whyNoDisks("ext4") }, (t) =>
    runTrial(t, seed, names, fillsDisks ? { valueBytes: 1_000 } : {}),
  );
}
