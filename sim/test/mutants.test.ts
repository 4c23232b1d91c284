/** A sample of the mutants, to show that the checkers work. mutants.long.test.ts runs them all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KINDS } from "../src/run/kinds.ts";
import { PatchedBuild } from "../src/run/patched-build.ts";
import { runMutants } from "../src/run/run-mutants.ts";
import { nextBuild } from "./two-builds.ts";

const MUTANTS = KINDS.flatMap(({ mutants }) => mutants);
const SAMPLE = ["two votes in a term", "tombstone not sent"];

test("there are at least twenty-six mutants, and each patch matches the build exactly once", () => {
  assert.ok(MUTANTS.length >= 26);
  const build = new PatchedBuild(`test-${process.pid}`);
  try {
    for (const mutant of [...MUTANTS, nextBuild("state"), nextBuild("build")]) {
      build.apply(mutant);
      build.restore();
    }
    const nowhere = { file: "raft/dist/src/core/raft.js", find: "no such line", replace: "" };
    assert.throws(
      () => build.apply({ name: "stale", patches: [nowhere] }),
      /mutant "stale" must match .* once, not 0 times/,
    );
  } finally {
    build.remove();
  }
});

for (const only of SAMPLE) {
  test(`a mutant is caught: ${only}`, async () => {
    const lines: string[] = [];
    const print = (line: string): void => void lines.push(line);
    const isKilled = await runMutants({ kinds: KINDS, jobs: 1, steps: 10_000, only, print });
    assert.ok(isKilled, lines.join("\n"));
  });
}
