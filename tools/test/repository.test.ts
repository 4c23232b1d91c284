import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import { Repository } from "../src/tidy/repository.ts";
import { RULES } from "../src/tidy/rules.ts";

const repository = Repository.read(resolve(import.meta.dirname, "../.."));

for (const [name, rule] of RULES) {
  // Leftovers of an earlier build are not the fault of the sources. `npm run verify` reports them.
  if (name === "stale-output") continue;
  test(`this repository keeps the rule ${name}`, () => {
    const problems = rule(repository);
    const lines = problems.map(({ path, line, message }) => `${path}:${line ?? 1}: ${message}`);
    assert.equal(problems.length, 0, lines.join("\n"));
  });
}
