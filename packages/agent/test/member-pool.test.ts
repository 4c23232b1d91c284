import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { GossipedNode } from "@caucus/node";
import { createAgent } from "../src/index.ts";

function node(label: number, state: GossipedNode["state"]) {
  const apiAddress = `127.0.0.1:${label}`;
  return { cluster: "c", label, state, isLive: state === "live", apiAddress } as GossipedNode;
}

function poolOf(t: TestContext, members: () => GossipedNode[]) {
  const { pool } = createAgent(
    { members, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    undefined,
  );
  t.after(() => pool.close());
  return pool;
}

test("V19: dead members count only while none lives, and also after gossip has forgotten them", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let nodes: GossipedNode[] = [];
  const pool = poolOf(t, () => nodes);
  const seen = [[node(1, "dead"), node(2, "live")], [node(1, "dead")], []].map((shown) => {
    nodes = shown;
    t.mock.timers.tick(1_100);
    return [false, true].map((orLost) => pool.members({ orLost }).map(({ label }) => label));
  });
  assert.deepEqual(seen, [
    [[2], [2]],
    [[], [1]],
    [[], [1]],
  ]);
  assert.equal(pool.cluster, "c");
});

test("a busy member is preferred to one that has failed", async (t) => {
  const pool = poolOf(t, () => [node(1, "live"), node(2, "unknown")]);
  const members = pool.members();
  for (const member of members) pool.avoid(member);
  await assert.rejects(
    pool.tryMembers(members, undefined, async () => ({ kind: "failed", why: "x", isFinal: true })),
    /agent: node 1 at 127\.0\.0\.1:1: x$/,
  );
  assert.equal(pool.members()[0]?.label, 2);
});
