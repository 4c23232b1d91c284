/** The patches of the mutants, and their runner. mutants.proof.test.ts runs them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TURNS } from "@caucus/base/testing";
import { changedSince, withMutantsOf } from "../src/run/changed-mutants.ts";
import { GOSSIP, KINDS, RAFT } from "../src/run/kinds.ts";
import { patchedSources } from "../src/run/patched-sources.ts";
import { runMutants } from "../src/run/run-mutants.ts";
import { sampledKinds } from "./sampled-mutants.ts";
import { nextBuild } from "./two-builds.ts";

const MUTANTS = KINDS.flatMap(({ mutants }) => mutants);

test("there are at least twenty-six mutants, and each patch matches its file exactly once", () => {
  assert.ok(MUTANTS.length >= 26);
  for (const mutant of [...MUTANTS, nextBuild("state"), nextBuild("build")]) patchedSources(mutant);
  const nowhere = { file: "packages/raft/src/core/raft.ts", find: "no such line", replace: "" };
  assert.throws(
    () => patchedSources({ name: "stale", patches: [nowhere] }),
    /mutant "stale" must match .* once, not 0 times/,
  );
});

test("ten turns of the proof cover every mutant", () => {
  const turns = Array.from({ length: TURNS }, (_, place) =>
    sampledKinds({ scale: 0.1, turn: place + 1 }).flatMap(({ mutants }) => mutants),
  );
  assert.deepEqual(new Set(turns.flat()), new Set(MUTANTS));
  for (const { length } of turns) assert.ok(length < MUTANTS.length / 5);
});

test("a changed source file chooses the mutants that patch it, and an unknown commit is refused", () => {
  const source = "packages/raft/src/core/replication/announce.ts";
  const { mutants } = withMutantsOf([source, "README.md"], RAFT);
  assert.ok(mutants.length > 0 && mutants.length < RAFT.mutants.length);
  for (const { patches } of mutants) assert.ok(patches.some(({ file }) => /announce/.test(file)));
  assert.deepEqual(withMutantsOf([source], GOSSIP).mutants, []);
  assert.throws(() => changedSince("no-such"), /must name a commit .* not "no-such"/);
});

test("a search that runs out of time is listed, and a mutant that breaks the worker survives", async () => {
  const outcomeOf = async (replace: string) => {
    const patch = { file: "sim/src/run/seed-worker.ts", find: "await simulate", replace };
    const kinds = [{ ...GOSSIP, mutants: [{ name: "harmless", patches: [patch] }] }];
    const lines: string[] = [];
    const print = (line: string): void => void lines.push(line);
    const options = { kinds, jobs: 1, steps: 10, only: undefined, searchMs: 0, print };
    return `${await runMutants(options)} ${lines.join(" ")}`;
  };
  assert.match(await outcomeOf(""), /^true .*0 of 1 .* UNFINISHED: harmless.* --record$/s);
  assert.match(await outcomeOf("missing"), /^false .*SURVIVED: harmless: a worker ended/s);
});
