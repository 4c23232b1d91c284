import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { runMutants } from "../src/run/run-mutants.ts";
import { sampledKinds } from "./sampled-mutants.ts";

const searchMs = scaled(50) * 60_000;

test("no mutant survives", { timeout: searchMs + 900_000 }, async () => {
  const jobs = availableParallelism();
  const kinds = sampledKinds();
  assert.ok(await runMutants({ kinds, jobs, steps: 10_000, only: undefined, searchMs }));
});
