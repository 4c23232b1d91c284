import assert from "node:assert/strict";
import { test } from "node:test";
import {
  groupFiles,
  isSelected,
  longestFirst,
  parseTestArguments,
  selectTestFiles,
} from "./test-files.ts";

const PATHS = [
  "packages/kv/test/fixtures/example.test.ts",
  "e2e/programs/vault.test.ts",
  "packages/kv/src/core/apply.ts",
  "packages/kv/src/core/apply.test.ts",
  "packages/raft/test/paper.test.ts",
  "packages/raft/test/soak.long.test.ts",
];

test("all tests run, except long ones and those of other programs", () => {
  assert.deepEqual(selectTestFiles(PATHS, { suite: "short", pathParts: [] }), [
    "packages/kv/src/core/apply.test.ts",
    "packages/raft/test/paper.test.ts",
  ]);
});

test("long tests run when asked for, alone", () => {
  const selected = selectTestFiles(PATHS, { suite: "long", pathParts: [] });
  assert.deepEqual(selected, ["packages/raft/test/soak.long.test.ts"]);
});

test("tests of other programs run when asked for, alone", () => {
  const selected = selectTestFiles(PATHS, parseTestArguments(["--programs"]));
  assert.deepEqual(selected, ["e2e/programs/vault.test.ts"]);
  assert.throws(() => parseTestArguments(["--programs", "--long"]), /second option --long/);
});

for (const part of ["packages/kv", "./packages/kv/src/core/apply.test.ts", "core/apply"]) {
  test(`${part} selects by path`, () => {
    const selected = selectTestFiles(PATHS, parseTestArguments([part]));
    assert.deepEqual(selected, ["packages/kv/src/core/apply.test.ts"]);
  });
}

test("an unknown option is refused with the allowed ones", () => {
  assert.throws(() => parseTestArguments(["--lnog"]), /unknown option --lnog; use --long/);
});

test("a number that makes no sense is refused", () => {
  assert.throws(() => parseTestArguments(["--long", "--minutes"]), /--minutes must be .* not ""/);
  assert.throws(() => parseTestArguments(["--scale=2"]), /up to 1, not "2"/);
  assert.throws(() => parseTestArguments(["--minutes=2"]), /only test:long/);
  for (const turn of ["0", "11", "1.5", ""])
    assert.throws(() => parseTestArguments([`--turn=${turn}`]), /an integer from 1 to 10/);
});

test("each file is in one suite, and npm test also finds a test of real processes by its path", () => {
  const suites = ["short", "e2e", "programs", "proof", "long"] as const;
  const suitesOf = (path: string, ...pathParts: string[]) =>
    suites.filter((suite) => isSelected(`${path}.test.ts`, { suite, pathParts })).join();
  assert.equal(suitesOf("e2e/cluster/failover"), "short");
  assert.equal(suitesOf("packages/cli/test/node"), "e2e");
  assert.equal(suitesOf("packages/kv/test/history"), "e2e");
  assert.equal(suitesOf("packages/kv/test/history-hash"), "short");
  assert.equal(suitesOf("packages/node/src/backup/read-backup"), "short");
  assert.equal(suitesOf("packages/cli/test/node", "cli"), "short,e2e");
  assert.equal(suitesOf("compat/test/upgrade.proof", "compat"), "proof");
});

test("files of the workspaces that depend on others come first, each in the given order", () => {
  const files = ["packages/cli/a.js", "packages/cli/b.js", "packages/kv/c.js", "sim/d.js"];
  assert.deepEqual(longestFirst(files, ["packages/kv", "packages/cli", "sim"]), [
    "sim/d.js",
    "packages/cli/a.js",
    "packages/cli/b.js",
    "packages/kv/c.js",
  ]);
});

test("each file is in one group, and one with a hook or an await of its own is alone", () => {
  const plain = Array.from({ length: 25 }, (_, number) => `a/src/${number}`);
  const alone = ["a/src/after(end);", "a/src/const x = await y;", "b/src/1"];
  const groups = groupFiles([...plain, ...alone], (path) => path.slice("a/src/".length));
  assert.deepEqual(
    groups.map(({ length }) => length),
    [9, 8, 8, 1, 1, 1],
  );
  assert.deepEqual(groups.flat().sort(), [...plain, ...alone].sort());
});
