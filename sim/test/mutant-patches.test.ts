import assert from "node:assert/strict";
import { test } from "node:test";
import { KINDS } from "../src/run/kinds.ts";
import { PatchedBuild } from "../src/run/patched-build.ts";

test("every mutant still fits the code, although the proof runs only some", (t) => {
  const build = new PatchedBuild(`patches-${process.pid}`);
  t.after(() => build.remove());
  const problems = KINDS.flatMap(({ mutants }) =>
    mutants.flatMap((mutant) => {
      try {
        build.apply(mutant);
        return [];
      } catch (thrown) {
        return [(thrown as Error).message];
      } finally {
        build.restore();
      }
    }),
  );
  assert.deepEqual(problems, []);
});
