/** Waits at a member that has lost its cluster, and at an agent that uses that member. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { FAULTY_MACHINES, metric, RegistryCluster, setFaults } from "@caucus/cli/testing";
import { temporaryFolder } from "../testing/programs.ts";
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
    for (const { answer } of [...waits, health]) assert.equal((await answer).status, 500);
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

test("V32: default reads outlast an election, and fail at each kind of node that is cut off", async () => {
  await using folder = await temporaryFolder();
  await writeFile(join(folder.path, "a.hcl"), 'discovery_max_stale = "1h"');
  await using cluster = await RegistryCluster.start({ size: 3, ...FAULTY_MACHINES });
  const { members } = cluster;
  const [edge, far, brief, byFlag, byFile] = await Promise.all([
    cluster.addAgent("edge"),
    cluster.addAgent("far", ["--no-gossip"]),
    cluster.addAgent("brief", ["--consul-discovery-max-stale-ms=3000"]),
    cluster.addAgent("flag", ["--consul-discovery-max-stale-ms=3600000"]),
    cluster.addAgent("file", ["--consul-config-dir", folder.path]),
  ]);
  const strict = [members.node(1), edge, far, brief].map((node) => new ConsulApi(node));
  const lenient = [byFlag, byFile].map((node) => new ConsulApi(node));
  await new ConsulApi(members.node(1)).register({ Name: "web" });
  for (const api of [...strict, ...lenient])
    await eventually("it has the instance", async () => (await api.ids("web")).length === 1);
  const cutOff = (isCutOff: boolean) =>
    Promise.all(members.nodes.map((node) => setFaults(node, { isCutOff })));

  await cutOff(true);
  for (const node of [members.node(1), edge])
    await eventually(
      "no leader",
      async () => (await metric(node, "caucus_registry_cut_off")) === 1,
    );
  const held = strict.slice(0, 2).map((api) => api.ids("web"));
  await cutOff(false);
  assert.deepEqual(await Promise.all(held), [["web"], ["web"]]);

  await cutOff(true);
  await Promise.all(
    strict.map(async (api) => {
      const fails = (path: string) => api.refuses(500, /^No cluster leader/, path);
      await eventually("it fails", () => fails("health/service/web?passing"), 40_000);
      await Promise.all(["catalog/services", "catalog/nodes?max_stale=1s"].map(fails));
      for (const query of ["stale", "cached", "max_stale=1h"])
        assert.deepEqual(await api.ids(`web?${query}`), ["web"]);
    }),
  );
  for (const api of lenient) assert.deepEqual(await api.ids("web"), ["web"]);
  await lenient[0]?.refuses(500, /^No cluster leader/, "health/service/web?leader");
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
