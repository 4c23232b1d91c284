import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { call, withPrograms } from "../stage.ts";

test(
  "the commands of Consul's operators show three members through an agent, and notice a dead one",
  withPrograms(["consul"], async (stage) => {
    await using cluster = await RegistryCluster.start({ size: 3 });
    const { apiAddress: agent } = await cluster.addAgent("edge");
    const prints = (address: string, words: string, wanted: RegExp) =>
      eventually(`consul ${words}`, async () => {
        const consul = stage.start("consul", words.split(" "), { CONSUL_HTTP_ADDR: address });
        await consul.ended;
        assert.match(consul.printed(), wanted);
      });
    const healthIs = (...wanted: unknown[]) =>
      eventually("the health is told", async () => {
        const answer = await fetch(`http://${agent}/v1/operator/autopilot/health`);
        const { FailureTolerance, Servers } = JSON.parse(await answer.text());
        const healthy = Servers.filter(({ Healthy }: { Healthy: boolean }) => Healthy).length;
        assert.deepEqual([answer.status, FailureTolerance, healthy], wanted);
      });
    await healthIs(200, 1, 3);
    const peers =
      /^(?=.*leader)Node .*?\n([\w.-]+ +\S+ +127\S+ +(leader|follower) +true +unknown\n){3}$/s;
    await prints(agent, "operator raft list-peers", peers);
    await prints(agent, "members -wan", /^Node .*\n(\S+\.dc1 +\S+ +alive +server .*\n){3}$/);
    await prints(agent, "info", /server = false.*members = 4/s);
    await prints(cluster.members.node(1).apiAddress, "info", /leader_addr = 127.*num_peers = 2/s);

    const entry = { Node: "far", Address: "192.0.2.1", Service: { Service: "db", Tags: ["a"] } };
    await call(`PUT ${agent}/v1/catalog/register`, entry);
    const filter = encodeURIComponent("any ServiceTags as tag { tag == a }");
    assert.equal((await call<[]>(`GET ${agent}/v1/catalog/service/db?filter=${filter}`)).length, 1);

    await cluster.members.node(3).kill();
    await healthIs(429, 0, 2);
  }),
);
