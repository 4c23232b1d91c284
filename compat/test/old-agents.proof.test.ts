/** Real agents of the last release, with members at the newest state level, which waits for no agent. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  buildRelease,
  clusterView,
  type Endpoint,
  LAST_RELEASE,
  programOf,
  RegistryCluster,
  whyMissing,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";

const skip = await whyMissing(LAST_RELEASE);

function servicesAt({ apiAddress }: Endpoint): Client["services"] {
  return createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 20_000 }).services;
}

test(`V35: agents of ${LAST_RELEASE.version} load and follow checks that have dates, with and without gossip`, {
  skip,
}, async (t) => {
  const old = programOf(await buildRelease(t, LAST_RELEASE));
  await using cluster = await RegistryCluster.start();
  const member = cluster.members.node(1);
  await eventually("a first load has dates, in a node and in an instance", async () => {
    assert.equal((await clusterView(member)).state_level, KNOWN_STATE_LEVEL);
    const Checks = [{ Name: "power" }, { Name: "disk", ServiceID: "db" }];
    const entry = { Node: "far", Address: "192.0.2.1", Service: { Service: "db" }, Checks };
    const request = { method: "PUT", body: JSON.stringify(entry) };
    await fetch(`http://${member.apiAddress}/v1/catalog/register`, request);
    const [db] = (await servicesAt(member).show("db")).instances;
    assert.equal(db?.checks?.filter(({ sinceMs }) => sinceMs).length, 2);
  });
  const agents = [
    await cluster.addAgent("old", [], old),
    await cluster.addAgent("old-fleet", ["--no-gossip"], old),
    await cluster.addAgent("new"),
    await cluster.addAgent("new-fleet", ["--no-gossip"]),
  ];
  const register = (agent: Endpoint) =>
    servicesAt(agent).register("web", { checks: [{ ttlMs: 600_000 }] });
  for (const agent of agents) await eventually("a registration", () => register(agent));
  const checksAt = async (node: Endpoint) => {
    const shown = await Promise.all(["db", "web"].map((name) => servicesAt(node).show(name)));
    return shown.flatMap(({ instances }) => instances.flatMap(({ checks = [] }) => checks));
  };
  for (const status of ["passing", "warning"] as const) {
    for (const agent of agents)
      await servicesAt(agent).heartbeat({ service: "web", id: "web" }, { status });
    await eventually(`all have ${status}, and only the new ones its date`, async () => {
      const dated = await checksAt(member);
      assert.equal(dated.filter((each) => each.status === status && each.sinceMs).length, 4);
      const undated = dated.map((check) => ({ ...check, sinceMs: undefined }));
      assert.deepEqual(await Promise.all(agents.map(checksAt)), [undated, undated, dated, dated]);
    });
  }
  const { index } = await servicesAt(member).show("web");
  for (const agent of agents) await register(agent);
  const after = await servicesAt(member).show("web", { consistency: "linearizable" });
  assert.equal(after.index, index, "no agent takes a date for a difference");
});
