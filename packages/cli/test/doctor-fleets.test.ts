import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { Scrape } from "../src/commands/doctor/survey.ts";
import { checkTables } from "../src/commands/doctor/table-checks.ts";
import { AgentProcess, ask, RegistryCluster } from "../testing/index.ts";
import { finds } from "./doctor.ts";

test("H230: an agent that serves nothing says so, and one with a copy stays ready", async () => {
  await using cluster = await RegistryCluster.start();
  const [own = "", health = "", nobody] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const lost = new AgentProcess("lost", own, [`--seed=${nobody}`, `--health-addr=${health}`]);
  cluster.agents.push(lost);
  const [agent] = await Promise.all([cluster.addAgent("a"), lost.start()]);
  const queries = ["", "?strict", "?strict=true", "?strict=false", "?strict=very"];
  for (const apiAddress of [own, health]) {
    const answers = await Promise.all(
      queries.map((query) => ask({ apiAddress }, `/readyz${query}`)),
    );
    assert.deepEqual(
      answers.map(({ status }) => status),
      [200, 503, 503, 200, 400],
    );
    assert.match(JSON.stringify(answers[0]?.body), /serves nothing/);
  }
  await finds([`--endpoint=${own}`], /^problem agents: the agent at .* serves nothing/);
  await finds(
    [`--endpoint=${agent.apiAddress}`],
    /^ok agents: .*ready$/m,
    /^ok tables/m,
    /^(?![\s\S]*warning agents)/,
  );
  await eventually("a copy", async () => (await ask(agent, "/api/services")).status === 200);
  await cluster.members.node(1).kill("SIGTERM");
  await eventually("no member", async () =>
    assert.match(JSON.stringify((await ask(agent, "/readyz")).body), /fail for now/),
  );
  assert.equal((await ask(agent, "/readyz?strict")).status, 200);
});

test("N241: doctor names a nearly full table once, also that of gossip", () => {
  const scrapes = [0.9, 0.85, 0.1].map(
    (ratio) =>
      new Scrape(
        `caucus_gossip_table_usage_ratio ${ratio}\ncaucus_table_usage_ratio{table="leases"} 0.8`,
      ),
  );
  assert.deepEqual(
    checkTables(scrapes).map(({ severity, text }) => `${severity}: ${text}`),
    ["problem: the table gossip is 90% full"],
  );
});
