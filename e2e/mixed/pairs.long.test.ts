/** `SEED` chooses other set-ups. */
import { test } from "node:test";
import { whyNoDisks } from "@caucus/cli/testing";
import { DISTURBANCES } from "./disturbances.ts";
import { runTrial } from "./trial.ts";

const { SEED = "1" } = process.env;
const NAMES = Object.keys(DISTURBANCES);
const PAIRS = NAMES.flatMap((one, at) => NAMES.slice(at + 1).map((other) => [one, other]));

for (const [at, names] of PAIRS.entries())
  test(
    `${names.join(" and ")} at once`,
    { skip: names.includes("full disk") && whyNoDisks("ext4") },
    (t) => runTrial(t, Number(SEED) * PAIRS.length + at, names),
  );

// Rights stay fresh for ten seconds, so only a deletion that lasts well beyond that shows a wait for them.
test("a deletion of a million keys and a backup, in a cluster with a secret", (t) =>
  runTrial(t, Number(SEED), ["deletion", "backup"], {
    hasSecret: true,
    keys: 1_000_000,
    valueBytes: 100,
  }));
