import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { runMutants } from "../src/run/run-mutants.ts";
import { sampledKinds } from "./sampled-mutants.ts";

test("no mutant survives", async () => {
  const jobs = availableParallelism();
  const searchMs = scaled(50) * 60_000;
  const kinds = sampledKinds();
  assert.ok(await runMutants({ kinds, jobs, steps: 10_000, only: undefined, searchMs }));
});
