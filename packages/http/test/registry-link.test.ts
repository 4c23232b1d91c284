import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { GossipedNode } from "@caucus/node";
import { RegistryLink } from "../src/forwarding/registry-link.ts";
import { SilentMembers } from "../src/forwarding/silent-members.ts";
import { startRegistryNode } from "./registry-node.ts";

const DEAD = { cluster: "c", label: 1, state: "dead", isLive: false } as GossipedNode;

test("V19: an agent goes on calling a member that gossip has lost", async (t) => {
  await using node = await startRegistryNode();
  const cluster = node.running.source?.feed.cluster();
  const nodes = [{ ...DEAD, cluster, apiAddress: `127.0.0.1:${node.port}` }];
  const link = new RegistryLink({ members: () => nodes }, undefined, () => undefined);
  t.after(() => link.close());
  // Until the member has answered, no client is kept waiting for it.
  await assert.rejects(link.latestIndex(), /gossip shows no member/);
  await eventually("its answers", async () => {
    assert.ok((await link.renew(undefined)) > 1);
    assert.ok((await link.latestIndex()) > 1);
  });
});

test("V19: dead members count only while none lives, and also after gossip has forgotten them", () => {
  let nodes: GossipedNode[] = [];
  const gossip = new SilentMembers({ members: () => nodes });
  const seen = [[DEAD, { ...DEAD, state: "live" } as const], [DEAD], []].map((shown) => {
    nodes = shown;
    return gossip.members().map(({ state }) => state);
  });
  assert.deepEqual(seen, [["dead", "live"], ["unknown"], ["unknown"]]);
});
