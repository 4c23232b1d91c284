/** What a token of Consul may cause and see beyond `/v1`, and where Consul does not look at it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { after, before, test } from "node:test";
import { compareTexts } from "@caucus/base";
import type { Endpoint } from "@caucus/cli/testing";
import { encodeCommand, registrationOf } from "@caucus/registry";
import { ConsulApi } from "../consul-api.ts";
import { type Secured, startSecured } from "./secured-cluster.ts";

const UNKNOWN = "00000000-0000-4000-8000-000000000001";
const ALL = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
let secured: Secured;
let member: Endpoint;
let agent: Endpoint;

before(async () => {
  secured = await startSecured();
  [member, agent] = [secured.cluster.members.node(1), await secured.cluster.addAgent("agent")];
  await secured.as(secured.root, agent).settled();
});
after(() => secured[Symbol.asyncDispose]());

function ours(node: Endpoint, token: string, headers = {}): ConsulApi {
  return new ConsulApi(node, {
    authorization: `Bearer ${token}`,
    "content-type": "application/json",
    ...headers,
  });
}

test("H106: a service's token sets up a check only at the node that it asks", async () => {
  const web = 'service "web" { policy = "write" }';
  const { secret } = await secured.tokenWith("web", web);
  const body = { checks: [{ tcp: member.apiAddress }] };
  const put = "PUT /api/services/web/instances/x";
  await ours(agent, secret).refuses(403, /node:write/, `${put}?node=node-1`, body);
  await ours(member, secret).refuses(403, /node:write/, `${put}?node=agent`, body);
  const registration = registrationOf("web", "x", body);
  const bytes = encodeCommand({
    kind: "register-instance",
    node: "node-1",
    registration,
    replaces: "",
    keepsChecks: false,
  });
  const command = Buffer.from(bytes).toString("base64");
  for (const node of [member, agent])
    for (const headers of [{}, { "caucus-agent-token": secret }])
      await ours(node, secret, headers).refuses(403, /node:write/, "POST /api/registry/commands", {
        command,
      });
  await ours(agent, secret).ok(put, body);
  await ours(agent, secret).ok(`${put}?node=node-1`, {});
  const ofNode = await secured.tokenWith("node", `${web} node "node-1" { policy = "write" }`);
  await ours(agent, ofNode.secret).ok(`${put}?node=node-1`, body);
});

test("H105: the refusal of an id that is taken does not name a denied service", async () => {
  await secured.as(secured.root).register({ Name: "payroll", ID: "taken" });
  const { secret } = await secured.tokenWith("shop", 'service "shop" { policy = "write" }');
  await secured
    .as(secret)
    .refuses(403, /^(?!.*payroll)/, "PUT agent/service/register", { Name: "shop", ID: "taken" });
});

test("H105: the index of a service does not tell that it exists on a denied node", async () => {
  await secured.as(secured.root).register({ Name: "hidden" });
  const client = secured.as(
    (
      await secured.tokenWith(
        "no-nodes",
        'service_prefix "" { policy = "read" } node "agent" { policy = "read" }',
      )
    ).secret,
  );
  const { index } = await client.ask("health/service/hidden");
  assert.equal((await client.ask("health/service/never")).index, index);
  const waiting = client.ids(`hidden?index=${index}`);
  await secured.as(secured.root, agent).register({ Name: "hidden" });
  assert.deepEqual(await waiting, ["hidden"]);
});

test("H105: the events of the cluster leave out denied nodes", async () => {
  const { secret } = await secured.tokenWith(
    "operator",
    'operator = "read" node "node-1" { policy = "read" }',
  );
  for (const node of [member, agent]) {
    assert.deepEqual(await liveNodes(node, secret), ["node-1"]);
    assert.deepEqual(await liveNodes(node, secured.root), ["agent", "node-1"]);
  }
});

async function liveNodes({ apiAddress, tls }: Endpoint, token: string): Promise<string[]> {
  const headers = {
    authorization: `Bearer ${token}`,
    connection: "upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": btoa("0123456789abcdef"),
  };
  const options = { headers, agent: tls ? new TlsAgent({ ca: tls.ca }) : false };
  const [, socket, begun] = await once(
    get(`${tls ? "https" : "http"}://${apiAddress}/api/cluster/events`, options),
    "upgrade",
  );
  socket.unshift(begun);
  let text = "";
  for await (const piece of socket) {
    text += piece;
    if (text.endsWith("]}}}")) break;
  }
  return [...text.matchAll(/"node_id":"(.*?)"/g)].map(([, name]) => `${name}`).sort(compareTexts);
}

test("the service consul stands for the members, and a deny on it hides them", async () => {
  const tokens = { all: ALL, denied: `${ALL} service "consul" { policy = "deny" }` };
  const found = [];
  for (const [name, rules] of Object.entries(tokens)) {
    const client = secured.as((await secured.tokenWith(name, rules)).secret, agent);
    found.push([...(await client.ids("consul")), ...(await client.ids("caucus"))]);
  }
  assert.deepEqual(found, [["consul", "caucus"], []]);
});

test("agent/service waits with a hash until the definition changes", async () => {
  const client = secured.as(secured.root, agent);
  const read = (query = "") =>
    client.ok<{ ContentHash: string; Port: number }>(`agent/service/hashed${query}`);
  await client.register({ Name: "hashed", Port: 1, Check: { TTL: "1h" } });
  const waiting = read(`?hash=${(await read()).ContentHash}`);
  await client.ok("PUT agent/check/pass/service:hashed");
  await client.register({ Name: "hashed", Port: 2 });
  assert.equal((await waiting).Port, 2);
});

test("a credential is not judged where Consul does not look at it", async () => {
  for (const node of [member, agent]) {
    const stale = secured.as(UNKNOWN, node);
    for (const path of ["status/peers", "catalog/datacenters"])
      assert.equal((await stale.ok<string[]>(path)).length, 1);
    await stale.refuses(403, /auth method "none" not found/, "POST acl/login", {
      AuthMethod: "none",
    });
    const proxied = new ConsulApi(node, { authorization: `Basic ${btoa("a:b")}` });
    assert.deepEqual([await proxied.ok("kv/?keys"), await proxied.ok("catalog/nodes")], [[], []]);
    for (let count = 0; count < 15; count++)
      for (const path of ["kv/a", "catalog/nodes"])
        await stale.refuses(403, /^ACL not found/, path);
  }
});
