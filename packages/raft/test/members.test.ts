import assert from "node:assert/strict";
import { test } from "node:test";
import { memberOf } from "../src/core/configuration.ts";
import type { Appended, ChangeRefused } from "../src/core/requests.ts";
import { CoreCluster, keyOf, memberWith } from "../testing/core-cluster.ts";

type Addresses = Readonly<Record<"rpcAddress" | "apiAddress", string>>;

/** Lets the leader add node 4 as a learner with these addresses. */
function addLearner(cluster: CoreCluster, addresses: Addresses): Appended | ChangeRefused {
  return cluster.raft(cluster.leaderLabel() ?? cluster.elect()).changeMembership({
    voters: [1, 2, 3].map(keyOf),
    learners: [keyOf(4)],
    members: [...[1, 2, 3].map(memberWith), { ...memberWith(4), ...addresses }],
  });
}

test("all members learn a member's addresses, which can be any text", () => {
  const cluster = new CoreCluster({ voters: 3 });
  cluster.add(4);
  const addresses = { rpcAddress: '{"zone":"süd"}', apiAddress: "" };
  assert.equal(addLearner(cluster, addresses).kind, "appended");
  cluster.run(1000);
  for (const label of [1, 2, 3, 4]) {
    const { configuration } = cluster.raft(label).view().configuration;
    assert.deepEqual(memberOf(configuration, keyOf(4)), { ...memberWith(4), ...addresses });
  }
});

test("a change with an address that is too long to be encoded is refused", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const fits = "ü".repeat(127);
  assert.deepEqual(addLearner(cluster, { rpcAddress: fits, apiAddress: `${fits}ü` }), {
    kind: "invalid",
    message: "apiAddress of member 4 must have at most 255 bytes, not 256",
  });
  assert.equal(addLearner(cluster, { rpcAddress: fits, apiAddress: `${fits}x` }).kind, "appended");
});
