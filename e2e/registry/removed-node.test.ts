/** A secured agent, whose own token may not register its client's service, is removed while it runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  buildRelease,
  LAST_RELEASE,
  programOf,
  RegistryCluster,
  whyMissing,
} from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";

/** Registers `web` through a new agent, with a token of its own, and puts it in maintenance. */
async function agentWithWeb(cluster: RegistryCluster, program?: string) {
  const agent = await cluster.addAgent("edge", [], program);
  const { apiAddress, tls } = cluster.members.node(1);
  const transport = nodeTransport({ ...tls });
  const root = createClient({ endpoints: [`https://${apiAddress}`], transport });
  await root.auth.setRole("web", { grants: [{ allow: ["register"], prefix: "web" }] });
  const { id, token } = await root.auth.createToken({ name: "web", roles: ["web"] });
  const send = (path: string, body?: object) =>
    eventually(path, async () => {
      const url = `http://${agent.apiAddress}/v1/agent/service/${path}`;
      const headers = { "x-consul-token": token };
      return (await fetch(url, { method: "PUT", headers, body: JSON.stringify(body) })).ok;
    });
  await send("register", { Name: "web", Port: 80, Check: { TTL: "10m", Status: "passing" } });
  await send("maintenance/web?enable=true&reason=repairs");
  const returnsWhole = async () => {
    await cluster.caucus("service", "remove-node", "edge");
    await eventually("its service is back", async () =>
      assert.match(await cluster.caucus("service", "show", "web", "--json"), /"repairs"/),
    );
    assert.doesNotMatch(agent.output, /can't be restored/);
  };
  return { agent, returnsWhole, revoke: () => root.auth.revokeToken(id), send };
}

test("V33: an agent returns with its client's instance after a restart, and after that token's end", async () => {
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const { agent, returnsWhole, revoke, send } = await agentWithWeb(cluster);
  await agent.kill("SIGTERM");
  await agent.start();
  await eventually("it is up", async () => {
    const listed = await cluster.caucus("service", "nodes", "--json");
    assert.ok(listed.includes('"edge"') && !listed.includes("restarting"), listed);
  });
  await returnsWhole();
  await send("maintenance/web?enable=true&reason=repairs");
  await revoke();
  await returnsWhole();
});

test("V30: below state level 16, an agent returns with its client's credential", async () => {
  const flags = ["--hold-state-level", "15"];
  await using cluster = await RegistryCluster.start({ secret: createSecret(), flags });
  await (await agentWithWeb(cluster)).returnsWhole();
});

for (const older of ["member", "agent"])
  test(`V30: an agent returns if the ${older} is of the last release`, {
    skip: await whyMissing(LAST_RELEASE),
  }, async (t) => {
    const program = programOf(await buildRelease(t, LAST_RELEASE));
    const ofMember = older === "member" ? { program } : {};
    await using cluster = await RegistryCluster.start({ secret: createSecret(), ...ofMember });
    await (await agentWithWeb(cluster, older === "agent" ? program : undefined)).returnsWhole();
  });
