import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing/internal";
import { KINDS } from "../src/run/kinds.ts";
import { runMutants } from "../src/run/run-mutants.ts";

test("no mutant survives", async () => {
  const [jobs, searchMs] = [availableParallelism(), scaled(50) * 60_000];
  assert.ok(await runMutants({ kinds: KINDS, jobs, steps: 10_000, only: undefined, searchMs }));
});
