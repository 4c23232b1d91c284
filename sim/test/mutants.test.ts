/** The patches of the mutants, and their runner. mutants.proof.test.ts runs them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GOSSIP, KINDS } from "../src/run/kinds.ts";
import { PatchedBuild } from "../src/run/patched-build.ts";
import { runMutants } from "../src/run/run-mutants.ts";
import { nextBuild } from "./two-builds.ts";

const MUTANTS = KINDS.flatMap(({ mutants }) => mutants);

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

test("a search that runs out of time is listed, and a mutant that breaks the worker survives", async () => {
  const outcomeOf = async (replace: string) => {
    const patch = { file: "sim/dist/src/run/seed-worker.js", find: "await simulate", replace };
    const kinds = [{ ...GOSSIP, mutants: [{ name: "harmless", patches: [patch] }] }];
    const lines: string[] = [];
    const print = (line: string): void => void lines.push(line);
    const options = { kinds, jobs: 1, steps: 10, only: undefined, searchMs: 0, print };
    return `${await runMutants(options)} ${lines.join(" ")}`;
  };
  assert.match(await outcomeOf(""), /^true .*0 of 1 .* UNFINISHED: harmless.* --record$/s);
  assert.match(await outcomeOf("missing"), /^false .*SURVIVED: harmless: a worker ended/s);
});
