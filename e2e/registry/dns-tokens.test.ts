import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { scratchFolder } from "@caucus/cli/testing";
import { startSecured } from "../consul/acl/secured-cluster.ts";
import { freeAddress } from "../etcd/moving.ts";

const ALL = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const SOME = `${ALL} node "a" { policy = "deny" } service "Vault" { policy = "deny" }`;

function shows(server: string, expected: readonly string[]): Promise<unknown> {
  const resolver = new Resolver();
  resolver.setServers([server]);
  return eventually(`${server} answers ${expected}`, async () => {
    const answers = [
      ...["web.service", "vault.service", "a.node"].map((name) =>
        resolver.resolve4(`${name}.consul`),
      ),
      resolver.resolvePtr("1.2.0.192.in-addr.arpa"),
    ].map((asked) =>
      asked.then(
        (found) => found.sort().join(),
        ({ code }) => code,
      ),
    );
    assert.deepEqual(await Promise.all(answers), expected);
  });
}

test("DNS follows the rules of a token of Consul, on a member and on agents", async (t) => {
  const [member, byToken, anonymous] = [
    await freeAddress(),
    await freeAddress(),
    await freeAddress(),
  ];
  await using secured = await startSecured([`--dns-addr=${member}`, "--dns-anonymous"]);
  const root = secured.as(secured.root);
  for (const [Node, Address, Service] of [
    ["a", "192.0.2.1", "web"],
    ["b", "192.0.2.2", "web"],
    ["c", "192.0.2.1", "Vault"],
  ])
    await root.ok("PUT catalog/register", { Node, Address, Service: { Service } });
  const { accessor, policy, secret } = await secured.tokenWith("dns", ALL);
  const file = join(scratchFolder(t), "token");
  writeFileSync(file, secret);
  const agent = await secured.cluster.addAgent("one", [
    `--dns-addr=${byToken}`,
    `--dns-token-file=${file}`,
  ]);
  await secured.cluster.addAgent("two", [`--dns-addr=${anonymous}`, "--dns-anonymous"]);
  for (const server of [member, anonymous]) await shows(server, Array(4).fill("ENOTFOUND"));
  await shows(byToken, ["192.0.2.1,192.0.2.2", "192.0.2.1", "192.0.2.1", "a.node.dc1.consul"]);
  const resolver = new Resolver();
  resolver.setServers([byToken]);
  assert.deepEqual(await resolver.resolve4("consul.service.consul"), ["127.0.0.1"]);

  await root.ok(`PUT acl/policy/${policy}`, { Name: "dns", Rules: SOME });
  await root.ok("PUT acl/token/00000000-0000-0000-0000-000000000002", {
    Policies: [{ ID: policy }],
  });
  const some = ["192.0.2.2", "ENOTFOUND", "ENOTFOUND", "c.node.dc1.consul"];
  for (const server of [member, byToken, anonymous]) await shows(server, some);

  await root.ok(`DELETE acl/token/${accessor}`);
  await shows(byToken, Array(4).fill("ESERVFAIL"));
  await eventually("the log says why", () => /its token of Consul is refused/.test(agent.output));
  await secured.cluster.members.node(1).kill("SIGKILL");
  await eventually("the agent has lost it", () =>
    /no answer from/.test(`${secured.cluster.agents[1]?.output}`),
  );
  await shows(anonymous, some);
});
