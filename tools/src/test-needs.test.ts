import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTestArguments } from "./test-files.ts";
import { needsOf } from "./test-needs.ts";

const WORKSPACES = ["packages/raft", "packages/cli", "e2e"];
const PATHS = [
  "packages/raft/src/core/quorum/majority.test.ts",
  "packages/raft/test/quorum.long.test.ts",
  "packages/cli/src/options/flags.test.ts",
  "e2e/cluster/members.test.ts",
];
const needs = (...args: string[]) => needsOf(PATHS, WORKSPACES, parseTestArguments(args));

test("tests in a process need their workspace, and those of real nodes the command too", () => {
  assert.deepEqual(needs("quorum"), {
    projects: ["packages/raft"],
    startsNodes: false,
    linted: ["packages/raft/src/core/quorum"],
  });
  assert.equal(needs("cli/src").startsNodes, false);
  assert.deepEqual(needs("--long", "quorum").linted, ["packages/raft/test"]);
  const { projects, startsNodes } = needs("e2e/cluster");
  assert.deepEqual([projects, startsNodes], [["e2e"], true]);
  assert.throws(() => needs("nothing"), /no test file matches/);
});
