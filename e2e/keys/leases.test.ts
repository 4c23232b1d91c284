import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type NodeProcess, withCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { grantLease, LeaseClient, leaseExists } from "./lease-client.ts";

const TTL_MS = 6_000;
const SHORT_TTL_MS = 1_000;

test("N80 N81: when the leader is killed, only the lease that nobody renews ends", async () => {
  await withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const client = new LeaseClient(await grantLease(leader, TTL_MS), TTL_MS, () => cluster.running);
    const left = await grantLease(leader, SHORT_TTL_MS);
    await leader.kill("SIGKILL");
    const [survivor] = cluster.running as [NodeProcess];
    await eventually("the lease that nobody renews ends", async () => {
      return !(await leaseExists(survivor, left));
    });
    assert.ok(await leaseExists(survivor, client.id));
    await client.stop();
    await eventually("the other lease ends too", async () => {
      return !(await leaseExists(survivor, client.id));
    });
  });
});

test("N80 N81: while the leader hands over all the time, only the lease that nobody renews ends", async () => {
  await withCluster({}, async (cluster) => {
    const node = await cluster.leader();
    const client = new LeaseClient(await grantLease(node, TTL_MS), TTL_MS, () => cluster.running);
    const left = await grantLease(node, SHORT_TTL_MS);
    const admin = createClient({ endpoints: [`http://${node.apiAddress}`] });
    for (let count = 0; await leaseExists(node, left); count++) {
      assert.ok(count < 2_000, "the lease outlives all hand-overs");
      await admin.transferLeadership(undefined).catch(() => {});
    }
    assert.ok(await leaseExists(node, client.id));
    await client.stop();
  });
});
