import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";

test("V30: an agent that was paused during its force-leave returns with its client's service", async () => {
  const secret = createSecret();
  await using cluster = await RegistryCluster.start({ secret });
  const agent = await cluster.addAgent("edge");
  // The agent's own token may not register this service.
  const token = await cluster.token("web", "register=web");
  const tls = await rootCredentials([secret]);
  const member = `https://${cluster.members.node(1).apiAddress}/v1`;
  const asRoot = async (path: string, method = "GET") => {
    const { status, text } = await requestHttps(`${member}/${path}`, { ...tls, method });
    assert.equal(status, 200, text);
    return JSON.parse(text || "null");
  };
  const statusOfEdge = async () =>
    (await asRoot("agent/members")).find(({ Name }: { Name: string }) => Name === "edge")?.Status;
  await eventually("the registration", async () => {
    const { ok } = await fetch(`http://${agent.apiAddress}/v1/agent/service/register`, {
      method: "PUT",
      headers: { "x-consul-token": token },
      body: JSON.stringify({ Name: "web", Port: 80, Check: { TTL: "10m", Status: "passing" } }),
    });
    return ok;
  });

  process.kill(agent.pid, "SIGSTOP");
  try {
    await eventually("it has failed", async () => (await statusOfEdge()) === 4, 60_000);
    await asRoot("agent/force-leave/edge?prune=1", "PUT");
    assert.deepEqual([await statusOfEdge(), await asRoot("health/service/web")], [undefined, []]);
  } finally {
    process.kill(agent.pid, "SIGCONT");
  }
  await eventually("its service is back", async () => {
    assert.equal((await asRoot("health/service/web?passing")).length, 1);
    assert.equal(await statusOfEdge(), 1);
  });
});
