import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { sampled } from "@caucus/base/testing";
import { mutant, type Patch } from "../src/kernel/mutant.ts";
import { COMMAND_PACKAGES, PatchedBuild } from "../src/run/patched-build.ts";

/** A bug that no simulation can find. `finder` is part of the name of one test in `file`, which must. */
export type TestedMutant = readonly [name: string, file: string, finder: string, patch: Patch];

export function testMutants(group: string, mutants: readonly TestedMutant[]): void {
  for (const [name, file, finder, patch] of sampled(mutants))
    test(`a test finds that ${name}`, () => {
      const build = new PatchedBuild(`${group}-${process.pid}`, COMMAND_PACKAGES);
      const options = ["--test-reporter=tap", `--test-name-pattern=${finder}`, build.addTest(file)];
      // With our variables, the child would report to our runner.
      const report = () =>
        spawnSync(process.execPath, options, { env: {}, encoding: "utf8" }).stdout;
      try {
        assert.match(report(), /^# pass 1\n# fail 0$/m);
        build.apply(mutant(name, patch));
        assert.match(report(), /^# pass 0\n# fail 1$/m);
      } finally {
        build.remove();
      }
    });
}
