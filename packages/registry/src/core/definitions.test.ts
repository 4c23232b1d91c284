import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeNameProblem } from "@caucus/kv/registry";
import { clipOutput, isLinkLocal, nodeNameOf } from "./definitions.ts";

test("V8: link-local addresses are known in all their forms", () => {
  const local = ["169.254.169.254", "169.254.0.1", "fe80::1%eth0", "febf::1", "fd00:ec2::254"];
  const wrapped = [
    "::ffff:169.254.169.254",
    "::ffff:a9fe:a9fe",
    "::169.254.1.1",
    "64:ff9b::a9fe:1",
  ];
  assert.deepEqual(
    [...local, ...wrapped].filter((ip) => !isLinkLocal(ip)),
    [],
  );
  assert.deepEqual(
    ["127.0.0.1", "169.253.0.1", "254.128.0.1", "::1", "fec0::1", "fd00::1"].filter(isLinkLocal),
    [],
  );
});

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
