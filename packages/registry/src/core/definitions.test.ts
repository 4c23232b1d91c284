import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeNameProblem } from "@caucus/kv";
import { clipOutput, nodeNameOf } from "./definitions.ts";

test("output is cut between characters, and is always Unicode text", () => {
  assert.equal(clipOutput(`a${"é".repeat(600)}`), `a${"é".repeat(511)}`);
  assert.equal(clipOutput("a\ud800"), "a\ufffd");
});

test("every node gets a DNS label as its name", () => {
  const names = [
    ["Web-1", "10.0.0.1:1"],
    ["server:x", "10.0.0.1:9000"],
    ["a_b", "[fe80::1%eth0]:9"],
  ].map(([name = "", address = ""]) => nodeNameOf(name, address));
  assert.deepEqual(names, ["web-1", "agent-10-0-0-1-9000", "agent-fe80--1-9"]);
  assert.deepEqual(names.map(nodeNameProblem), [undefined, undefined, undefined]);
});
