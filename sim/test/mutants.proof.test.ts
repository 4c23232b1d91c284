import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { SCALE, scaled } from "@caucus/base/testing/internal";
import { KINDS } from "../src/run/kinds.ts";
import { runMutants } from "../src/run/run-mutants.ts";

test("no mutant survives", async () => {
  const [jobs, searchMs] = [availableParallelism(), scaled(50) * 60_000];
  // Neighbours patch the same code, so a sample is spread over the list.
  const kinds = KINDS.map((kind) => ({
    ...kind,
    mutants: kind.mutants.filter((_, place) => place % Math.round(1 / SCALE) === 0),
  }));
  assert.ok(await runMutants({ kinds, jobs, steps: 10_000, only: undefined, searchMs }));
});
