/** Waits at a member that has lost its cluster, and at an agent that uses that member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { FAULTY_MACHINES, metric, RegistryCluster, setFaults } from "@caucus/cli/testing";
import { ConsulApi } from "./consul-api.ts";

test("H156: waits end at a member that is cut off, and go on elsewhere through an agent", async (t) => {
  await using cluster = await RegistryCluster.start({ size: 3, ...FAULTY_MACHINES });
  const { members } = cluster;
  const agent = await cluster.addAgent("edge", ["--restart-grace-ms=500"]);
  const edge = new ConsulApi(agent);
  await edge.settled();
  const waitingAt = () =>
    eventually("the query waits", async () => {
      const counts = await Promise.all(
        members.nodes.map((node) => metric(node, "caucus_watches_open")),
      );
      return members.nodes[counts.indexOf(1)] ?? false;
    });
  for (const role of ["follower", "leader"]) {
    await eventually("a write", () => edge.ok("PUT kv/k", "old"));
    const { index } = await edge.ask("kv/k");
    const forwarded = edge.ask(`kv/k?raw&index=${index}`);
    const lost = await waitingAt();
    const other = members.node((lost.label % 3) + 1);
    await cluster.caucus("cluster", "transfer", `${(role === "leader" ? lost : other).label}`);
    const direct = new ConsulApi(lost);
    const waitOn = async (path: string) => ({
      answer: direct.ask(`${path}&index=${(await direct.ask(path)).index}`),
    });
    const waits = [
      await waitOn("kv/k?"),
      await waitOn("kv/?recurse"),
      await waitOn("session/list?"),
    ];
    const [stale, health] = [await waitOn("kv/k?stale&raw"), await waitOn("health/service/none?")];
    const ours = direct.ask(`/api/kv/k?wait=60s&after_revision=${index}`);
    await eventually("all wait", async () => (await metric(lost, "caucus_watches_open")) === 5);

    await setFaults(lost, { isCutOff: true });
    const cutMs = performance.now();
    await members.leader(members.nodes.filter((node) => node !== lost));
    await new ConsulApi(other).ok("PUT kv/k", role);
    assert.equal((await forwarded).text, role);
    t.diagnostic(
      `the agent had the change ${Math.round(performance.now() - cutMs)} ms after its ${role} was cut off`,
    );
    assert.equal((await ours).status, 503);
    assert.equal((await health.answer).headers["x-consul-knownleader"], "false");
    for (const { answer } of waits) assert.equal((await answer).status, 500);
    await direct.refuses(500, /has had no leader for \d{5} ms/, "kv/k?consistent");
    await setFaults(lost, {});
    assert.equal((await stale.answer).text, role);
    await members.ready();
  }

  await t.test(
    "V5: an agent that stops answers its waits, and keeps its sessions for its grace",
    async () => {
      const { ID } = await eventually("a session", () =>
        edge.ok<{ ID: string }>("PUT session/create"),
      );
      const forwarded = edge.ask(`kv/k?raw&%77ait=5m&%69ndex=${(await edge.ask("kv/k")).index}`);
      const member = new ConsulApi(await waitingAt());
      await agent.kill("SIGTERM");
      assert.equal((await forwarded).text, "leader");
      const hasEnded = async () => (await member.ok<[]>(`session/info/${ID}`)).length === 0;
      await eventually("the session ends before the default grace", hasEnded, 20_000);
    },
  );
});

test("V19: an agent that gossip has lost stays up, and goes on reporting its checks", async () => {
  await using cluster = await RegistryCluster.start(FAULTY_MACHINES);
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("edge")];
  const edge = new ConsulApi(agent);
  await edge.settled();
  await setFaults(member, { dropsDatagrams: true });
  for (const node of [member, agent])
    await eventually(
      "it is alone",
      async () => (await metric(node, "caucus_gossip_live_nodes")) === 1,
    );
  // This is longer than a node that gossip has lost may be silent.
  await edge.ok("PUT agent/check/register", { Name: "beat", TTL: "4s", Status: "passing" });
  await eventually("only the check has lapsed", async () => {
    const checks = await new ConsulApi(member).ok<{ CheckID: string; Status: string }[]>(
      "health/node/edge",
    );
    const words = checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`);
    assert.deepEqual(words.sort(), ["beat critical", "serfHealth passing"]);
  });
});
