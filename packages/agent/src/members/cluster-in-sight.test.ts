import assert from "node:assert/strict";
import { test } from "node:test";
import type { GossipedNode } from "@caucus/node";
import { clusterInSight } from "./cluster-in-sight.ts";

const [A, B] = ["a".repeat(32), "b".repeat(32)];

function node(
  label: number | undefined,
  cluster: string | undefined,
  state: GossipedNode["state"] = "live",
): GossipedNode {
  const id = { node_id: `node-${label}`, generation_id: 1n, gossip_advertise_addr: "10.0.0.1:1" };
  return {
    ...{ id, label, cluster, state, isSelf: false, isLive: state === "live" },
    ...{ apiAddress: `10.0.0.${label ?? 99}:1`, service: undefined, version: undefined },
    ...{ key: undefined, rpcAddress: undefined, yieldsTo: undefined },
  };
}

function labels(nodes: readonly GossipedNode[], used?: string): readonly number[] {
  return clusterInSight(nodes, used).members.map(({ label }) => label);
}

test("H80: only members that may be alive are asked, never other agents or waiting nodes", () => {
  const nodes = [
    ...[node(undefined, undefined), node(1, undefined), node(2, A), node(3, A, "dead")],
    ...[node(4, A, "left"), node(5, A, "unknown")],
  ];
  assert.deepEqual(labels(nodes), [2, 5]);
});

test("H80: an agent works with one cluster, and takes another only when the first is forgotten", () => {
  const both = [node(1, A), node(2, B)];
  assert.deepEqual(labels(both), []);
  assert.match(clusterInSight(both, undefined).summary, /shows 2 clusters \(a+, b+\)/);
  assert.deepEqual(labels(both, B), [2]);
  const silent = clusterInSight([node(1, A, "dead"), node(2, B)], A);
  assert.deepEqual([silent.cluster, silent.members], [A, []]);
  assert.match(silent.summary, /^gossip shows node 1 of cluster a+, but no sign of life$/);
  assert.deepEqual(labels([node(2, B)], A), [2]);
});

test("the summary says what is missing", () => {
  assert.match(clusterInSight([], undefined).summary, /no other node/);
  const one = clusterInSight([node(1, undefined)], undefined);
  assert.equal(one.summary, "gossip shows 1 other node, but none that belongs to a cluster");
  const many = [1, 2, 3, 4, 5, 6, 7].map((label) => node(label, A));
  assert.match(clusterInSight(many, A).summary, /shows nodes 1, 2, 3, 4, 5 and 2 more of/);
});
