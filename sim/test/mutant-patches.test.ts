import assert from "node:assert/strict";
import { stripTypeScriptTypes } from "node:module";
import { test } from "node:test";
import { KINDS } from "../src/run/kinds.ts";
import { patchedSources } from "../src/run/patched-sources.ts";

test("every mutant still fits the code, although the proof runs only some", () => {
  const problems = KINDS.flatMap(({ mutants }) =>
    mutants.flatMap((mutant) => {
      try {
        for (const text of patchedSources(mutant).values()) stripTypeScriptTypes(text);
        return [];
      } catch (thrown) {
        return [`${mutant.name}: ${(thrown as Error).message}`];
      }
    }),
  );
  assert.deepEqual(problems, []);
});
