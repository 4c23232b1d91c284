import assert from "node:assert/strict";
import { test } from "node:test";
import { runtimeWarnings } from "@caucus/daemon/machine";
import { judgeSpace } from "./machine-rules.ts";

test("versions of Node.js without the fixes are told from those with them", () => {
  for (const version of ["26.1.0", "26.5.0"])
    assert.equal(runtimeWarnings(`v${version}`).length, 1, version);
  for (const version of ["26.5.1", "26.10.0", "27.0.0"])
    assert.deepEqual(runtimeWarnings(`v${version}`), [], version);
});

test("a disk that lacks inodes is told from one that lacks bytes", () => {
  assert.match(judgeSpace("full", 2 ** 30, 3).text, /is out of inodes/);
  assert.match(judgeSpace("low", 2 ** 30, 100).advice ?? "", /delete files/);
  assert.match(judgeSpace("full", 1_000, 100).text, /is full/);
});
