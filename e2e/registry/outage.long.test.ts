/** Discovery by real processes while the members are gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { addDnsAgent } from "./dns-cluster.ts";

test("V7, V13, V14: without any member, agents answer, drop what fails, and agree again afterwards", async () => {
  await using cluster = await RegistryCluster.start({
    secret: createSecret(),
    flags: ["--gossip-look-ms=0"],
  });
  const token = await cluster.token("web", "register,discover=web");
  const watcher = await cluster.token("watcher", "metrics");
  const a1 = await addDnsAgent(cluster, "a1", ["--dns-role", "web"]);
  const a2 = await addDnsAgent(cluster, "a2", ["--dns-role", "reader"]);
  await Promise.all([a1.register(1, token), a2.register(2, token)]);
  await Promise.all([a1.gives("1,2"), a2.gives("1,2")]);
  const member = cluster.members.node(1);
  await a2.gives(member.apiAddress.replace(/.*:/, ""), "caucus");
  assert.equal(await a1.ports("caucus"), "ENOTFOUND", "its role may not discover that");
  await eventually("the metrics of DNS", async () => {
    const metrics = await (await a1.call("GET", "/metrics/prometheus", undefined, watcher)).text();
    assert.match(metrics, /^caucus_dns_answers_total\{code="NXDOMAIN"\} [1-9]/m);
    assert.match(metrics, /^caucus_dns_throttled_total 0$/m);
  });

  await member.kill();
  await a2.tell(2, "critical", token);
  await a1.gives("1");
  await a1.tell(1, "critical", token);
  await a1.gives("1,2");
  await a1.tell(1, "passing", token);
  await a2.gives("1");
  await a1.register(1, token);
  const refused = await a1.call("PUT", "/api/services/web/instances/new", {}, token);
  assert.deepEqual([refused.status, refused.headers.has("retry-after")], [503, true]);
  assert.equal((await a1.call("GET", "/api/services/web")).status, 503, "nobody can vouch for it");

  await member.start();
  await eventually("every copy equals the state", async () => {
    const { body } = await ask(member, "/api/services/web?consistency=linearizable");
    assert.deepEqual(
      [Object(body).passing, Object(body).critical, Object(body).cut_off],
      [1, 1, false],
    );
    for (const agent of [a1, a2])
      assert.deepEqual(
        await (await agent.call("GET", "/api/services/web", undefined, token)).json(),
        body,
      );
  });
});
