import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent, RegistryLink } from "@caucus/agent";
import { eventually } from "@caucus/base/testing";
import type { GossipedNode } from "@caucus/node";
import { startRegistryNode } from "./registry-node.ts";

const DEAD = { cluster: "c", label: 1, state: "dead", isLive: false } as GossipedNode;

test("K133: an agent learns that the cluster is too old for one entry, so that it can make several", async (t) => {
  await using node = await startRegistryNode({}, 9);
  const cluster = node.running.source?.feed.cluster();
  const nodes = [{ ...DEAD, cluster, apiAddress: `127.0.0.1:${node.port}` }];
  const agent = createAgent(
    { members: () => nodes, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    undefined,
  );
  t.after(() => agent.pool.close());
  const link = new RegistryLink(agent, () => undefined);
  t.after(() => link.close());
  await eventually("its answers", () => link.renew(undefined));
  const external = { address: "192.0.2.1", meta: [] };
  await assert.rejects(
    link.write({ kind: "register-entry", node: "far", external, instance: undefined, checks: [] }),
    { reason: "state_level" },
  );
});

test("V19: an agent goes on calling a member that gossip has lost", async (t) => {
  await using node = await startRegistryNode();
  const cluster = node.running.source?.feed.cluster();
  const nodes = [{ ...DEAD, cluster, apiAddress: `127.0.0.1:${node.port}` }];
  const agent = createAgent(
    { members: () => nodes, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    undefined,
  );
  t.after(() => agent.pool.close());
  const link = new RegistryLink(agent, () => undefined);
  t.after(() => link.close());
  // Until the member has answered, no client is kept waiting for it.
  await assert.rejects(link.latestIndex(), /gossip shows node 1 .* but no sign of life/);
  await eventually("its answers", async () => {
    assert.ok((await link.renew(undefined)) > 1);
    assert.ok((await link.latestIndex()) > 1);
  });
});
