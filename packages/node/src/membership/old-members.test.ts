import assert from "node:assert/strict";
import { test } from "node:test";
import { RELEASE } from "@caucus/base";
import type { NodeCalls } from "@caucus/rpc";
import { FIVE_MEMBERS } from "../../test/autopilot-states.ts";
import { identityWith } from "../../test/test-context.ts";
import { findRelease } from "./old-members.ts";

const [member] = FIVE_MEMBERS;
const COUNTS = {
  appliedIndex: 0,
  revision: 0,
  reads: 0,
  commits: 0,
  commitMs: 0,
  syncs: 0,
  syncMs: 0,
};

function found(stateLevel: number, warnings: readonly string[], named = {}): Promise<unknown> {
  const { release: _, ...unnamed } = identityWith(member, { stateLevel });
  const result = JSON.stringify({ ...COUNTS, warnings, events: [] });
  const calls: Pick<NodeCalls, "admin" | "identify"> = {
    identify: async () => ({ ...unnamed, ...named }),
    admin: async () => ({ kind: "done", result, appliedIndex: 0 }),
  };
  return findRelease(calls as NodeCalls, member.key, member.rpcAddress);
}

test("N57: a held state level does not make a member pass for an older release", async () => {
  const held = (known: number) => [
    `--hold-state-level 12 of node 1 keeps the features of level ${known} off`,
  ];
  assert.equal(await found(14, []), "0.9.0");
  assert.equal(await found(13, []), "0.8.0");
  assert.equal(await found(12, []), "0.7.0 or earlier");
  assert.equal(await found(12, held(14)), "0.9.0");
  assert.equal(await found(12, held(13)), "0.8.0");
  assert.equal(await found(13, ["--hold-state-level 12 of node 1 came too late"]), "0.9.0");
  assert.equal(await found(1, [], { release: RELEASE }), RELEASE);
});
