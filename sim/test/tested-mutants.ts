import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { sampled } from "@caucus/base/testing";
import { mutant, type Patch } from "../src/kernel/mutant.ts";
import { nodeOptionsOf, patchedSources } from "../src/run/patched-sources.ts";

/** A bug that no simulation can find. `finder` is part of the name of one test in `file`, which must. */
export type TestedMutant = readonly [name: string, file: string, finder: string, patch: Patch];

export function testMutants(mutants: readonly TestedMutant[]): void {
  test("every patch matches its source, also outside the sample", () => {
    for (const [name, , , patch] of mutants) patchedSources(mutant(name, patch));
  });
  for (const [name, file, finder, patch] of sampled(mutants))
    test(`a test finds that ${name}`, () => {
      const path = join(import.meta.dirname, "../../packages", file);
      const options = ["--test-reporter=tap", `--test-name-pattern=${finder}`, path];
      // With our variables, the child would report to our runner.
      const report = (...patching: string[]) =>
        spawnSync(process.execPath, [...patching, ...options], { env: {}, encoding: "utf8" })
          .stdout;
      assert.match(report(), /^# pass 1\n# fail 0$/m);
      assert.match(report(...nodeOptionsOf(mutant(name, patch))), /^# pass 0\n# fail 1$/m);
    });
}
