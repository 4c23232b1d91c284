/** The commands and the client, where only a TCP balancer leads to the members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, TcpBalancer } from "@caucus/base/testing";
import {
  FAULTY_MACHINES,
  type NodeProcess,
  setFaults,
  startProgram,
  withCluster,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";

const FIREWALLED = fileURLToPath(new URL("./firewalled-caucus.ts", import.meta.url));

const portOf = ({ apiAddress }: NodeProcess): number => Number(apiAddress.split(":")[1]);

test("commands that can't reach the members' own addresses get their answers through the balancer", () =>
  withCluster({}, async (cluster) => {
    using balancer = await TcpBalancer.start(cluster.nodes.map(portOf));
    const caucus = async (line: string): Promise<string> => {
      const words = [...line.split(" "), "--endpoint", `http://${balancer.address}`];
      const run = startProgram(process.execPath, [FIREWALLED, ...words]);
      assert.equal((await run.ended).code, 0, run.printed());
      return run.output().out;
    };
    const { nodes } = JSON.parse(await caucus("status --json")) as { nodes: { role: string }[] };
    assert.equal(nodes.filter(({ role }) => /^(leader|follower)$/.test(role)).length, 3);

    const leader = await cluster.leader();
    const follower = cluster.nodes.find((node) => node !== leader) as NodeProcess;
    await caucus("cluster policy --automatic off");
    // This leaves only one way to the cluster, as a forwarded port does.
    balancer.targets = [portOf(follower)];
    const added = await cluster.add({ label: 4, flags: [] });
    await added.start();
    assert.match(await caucus(`cluster add 4 ${added.rpcAddress}`), /learner and up to date/);
  }));

test("a client keeps its lease and its instance while its member is cut off or killed behind the balancer", () =>
  withCluster(FAULTY_MACHINES, async (cluster) => {
    const ports = cluster.nodes.map(portOf);
    const leader = await cluster.leader();
    const first = cluster.nodes.find((node) => node !== leader) as NodeProcess;
    using balancer = await TcpBalancer.start([portOf(first)]);
    const client = createClient({ endpoints: [`http://${balancer.address}`] });
    await using lease = await client.lease({ ttlMs: 30_000 });
    await using instance = await client.register("web", { address: "10.0.0.1" });
    const isServedBeside = async (lost: NodeProcess): Promise<boolean> => {
      await client.leases.keepAlive(lease.id);
      const found = await client.discover("web");
      return found.length === 1 && found[0]?.node !== `node-${lost.label}`;
    };
    balancer.targets = ports;
    await setFaults(first, { isCutOff: true });
    await eventually("the client has left that member", () => isServedBeside(first));
    await setFaults(first, {});
    await cluster.ready();
    const second = cluster.node(Number(instance.node.slice("node-".length)));
    await second.kill();
    await eventually("the client has left the dead member", () => isServedBeside(second));
    assert.ok(lease.isAlive);
  }));
