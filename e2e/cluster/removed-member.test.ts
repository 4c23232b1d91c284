/** A member that was removed, and is left running, beside agents. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, RegistryCluster, write } from "@caucus/cli/testing";

const READS = ["/api/cluster", "/api/read/k", "/v1/kv/k?stale", "/api/registry/history"];

test("H253: an agent answers nothing from a removed member, even if no other one is left", async () => {
  await using cluster = await RegistryCluster.start({ size: 2 });
  const [kept, removed] = [cluster.members.node(1), cluster.members.node(2)];
  const agents = await Promise.all([
    cluster.addAgent("one"),
    cluster.addAgent("two", ["--no-gossip"]),
  ]);
  await write(kept, "k", "old");
  for (const agent of agents)
    await eventually(
      `${agent.name} serves`,
      async () => (await ask(agent, "/v1/kv/k")).status === 200,
    );
  await cluster.caucus("cluster", "remove", "2");
  await eventually("it knows", async () =>
    /permanently removed/.test(JSON.stringify(await ask(removed, "/readyz"))),
  );
  await eventually("a newer value", () => write(kept, "k", "new"));
  await kept.kill();
  for (const agent of agents) {
    for (const path of READS) {
      const { body, status } = await ask(agent, path);
      assert.ok(status >= 500, `${agent.name} ${path}: ${status} ${JSON.stringify(body)}`);
    }
  }
  await eventually(
    "gossip tells of it",
    async () => Object((await ask(agents[0], "/members")).body).members[2].is_removed,
  );
  await eventually("the agent leaves it", async () =>
    assert.match(JSON.stringify((await ask(agents[0], "/readyz")).body), /gossip shows node 1 of/),
  );
  assert.equal((await ask(removed, "/api/cluster")).status, 200);
  await kept.start();
  for (const agent of agents)
    await eventually(
      `${agent.name} serves again`,
      async () => Object((await ask(agent, "/api/read/k")).body).value === "new",
    );
});
