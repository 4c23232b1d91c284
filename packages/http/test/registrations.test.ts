/** What a registration may hold, where it then shows, and who learns of one that is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { newRegistration } from "@caucus/registry";
import { type RegistryNode, startRegistryNode } from "./registry-node.ts";

const REGISTER = "PUT /v1/agent/service/register";
const URL_OF_GRPC = "grpc://127.0.0.1:9000?isSecure=false";

async function ask({ port }: RegistryNode, line: string, given?: object) {
  const [path, method = "GET"] = line.split(" ").reverse();
  const body = given
    ? { body: JSON.stringify(given), headers: { "content-type": "application/json" } }
    : {};
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    redirect: "manual",
    ...body,
  });
  return { status: answer.status, headers: answer.headers, text: await answer.text() };
}

async function json(node: RegistryNode, line: string, body?: object) {
  const { status, text } = await ask(node, line, body);
  assert.equal(status, 200, `${line}: ${text}`);
  return JSON.parse(text || "null");
}

test("V27: addresses come back unchanged, whichever way they were registered", async () => {
  await using node = await startRegistryNode();
  const TaggedAddresses = { grpc: { Address: URL_OF_GRPC, Port: 9000 } };
  for (const Address of ["http://localhost", "[::1]", "host:9100", "unix:///run/a.sock"]) {
    await json(node, REGISTER, { Name: "a", Address, Port: 80, TaggedAddresses });
    const Service = { Service: "b", Address, TaggedAddresses };
    await json(node, "PUT /v1/catalog/register", { Node: "far", Address, Service });
    await json(node, "PUT /api/services/c/instances/c", { address: Address });
    const [[a], [b]] = [
      await json(node, "/v1/health/service/a"),
      await json(node, "/v1/catalog/service/b"),
    ];
    const [c] = (await json(node, "/api/services/c")).instances;
    assert.deepEqual(
      [a.Service.Address, b.ServiceAddress, b.Address, c.address],
      Array(4).fill(Address),
    );
    assert.deepEqual(
      [a.Service.TaggedAddresses, b.ServiceTaggedAddresses],
      [TaggedAddresses, TaggedAddresses],
    );
  }
  await json(node, REGISTER, {
    Name: "d",
    Address: URL_OF_GRPC,
    Check: { TCP: `tcp://127.0.0.1:${node.port}`, Interval: "1s" },
  });
  const groups: { targets: string[] }[] = await json(node, "/api/registry/prometheus");
  assert.deepEqual(
    groups.flatMap(({ targets }) => targets),
    ["127.0.0.1:9000"],
  );
  await eventually(
    "its check passes",
    async () => (await json(node, "/api/services/d")).passing === 1,
  );
});

test("V27: an instance has room for hundreds of long tags, nulls, and a month until its removal", async () => {
  await using node = await startRegistryNode();
  const Tags = Array.from({ length: 300 }, (_, at) => `e-${at}`.padEnd(400, "f"));
  const Check = { TTL: "1h", DeregisterCriticalServiceAfter: "720h" };
  await json(node, REGISTER, { Name: "a", Tags: [...Tags, null], Meta: { none: null }, Check });
  const shown = await json(node, "/v1/agent/service/a");
  assert.deepEqual([shown.Tags, shown.Meta], [[...Tags, ""], { none: "" }]);
  const { registry } = node.running;
  const [check] = registry.catalog().instance(registry.nodeName, "a")?.checks ?? [];
  assert.equal(check?.removeAfterMs, 720 * 3_600_000);
  await json(node, "PUT /api/services/b/instances/b", { tags: Tags });
});

test("V27: below level 13, the refusal names the address and the level, and nothing is left", async () => {
  await using node = await startRegistryNode({}, 12);
  const Service = { Service: "a", Address: URL_OF_GRPC };
  for (const [line, body] of [
    [REGISTER, { Name: "a", Address: URL_OF_GRPC }],
    ["PUT /v1/catalog/register", { Node: "far", Address: "192.0.2.1", Service }],
    ["PUT /api/services/a/instances/a", { address: URL_OF_GRPC }],
  ] as const) {
    const { status, text } = await ask(node, line, body);
    assert.match(`${status} ${text}`, /^409 .*grpc:\/\/127.*needs state level 13/, line);
  }
  assert.equal(await json(node, "/v1/catalog/node/far?consistent"), null);
});

test("V27: below level 13, a declared URL is a warning, and keeps no other instance out", async () => {
  await using node = await startRegistryNode({}, 12, [
    newRegistration({ service: "plain", address: "host", port: 81 }),
    newRegistration({ service: "url", address: URL_OF_GRPC }),
  ]);
  const { registry } = node.running;
  await eventually("it warns", () =>
    /grpc:.*needs state level 13/.test(registry.warnings().join()),
  );
  const [{ address, port }] = (await json(node, "/api/services/plain")).instances;
  assert.deepEqual([address, port], ["host", 81]);
});

test("V28: no list of all services leads to the node's API, but its name does", async () => {
  await using node = await startRegistryNode();
  const { registry } = node.running;
  await eventually("it is announced", () => registry.available("api_gateway").length > 0);
  await json(node, REGISTER, { Name: "api_gateway", ID: "ours", Address: "192.0.2.1", Port: 80 });
  await json(node, REGISTER, { Name: "Caucus", ID: "namesake", Address: "192.0.2.2", Port: 80 });
  await json(node, "PUT /v1/agent/service/deregister/namesake");
  for (const path of [
    "/v1/catalog/services",
    "/v1/agent/services",
    `/v1/catalog/node/${registry.nodeName}`,
    `/v1/catalog/node-services/${registry.nodeName}`,
    "/api/services",
    "/api/registry/prometheus",
    "/api/registry/prometheus?available=true",
  ]) {
    const { text } = await ask(node, path);
    assert.match(text, /"api_gateway"/, path);
    assert.doesNotMatch(text, /"caucus"|caucus-announced|"passing":2/, path);
  }
  for (const instances of ["all", "available"]) {
    const { body } = await fetch(
      `http://127.0.0.1:${node.port}/api/registry/watch?instances=${instances}`,
    );
    let text = "";
    for await (const piece of body ?? []) {
      text += Buffer.from(piece).toString();
      if (text.includes("event: mark")) break;
    }
    assert.match(text, /"ours"/);
    assert.doesNotMatch(text, /"caucus"|caucus-announced/);
  }
  for (const path of [
    "/v1/health/service/caucus",
    "/v1/catalog/service/consul",
    "/api/registry/prometheus?service=caucus",
  ])
    assert.equal((await json(node, path)).length, 1, path);
});

test("H251: each way of registering tells the operator of its refusals", async () => {
  await using node = await startRegistryNode();
  for (const [line, body, says] of [
    [REGISTER, { Name: "a", Bogus: 1 }, /unknown field "Bogus"/],
    [REGISTER, { Name: "a", Tags: ["x".repeat(600_000)] }, /at most \d+ bytes/],
    ["PUT /v1/agent/check/register", { Name: "a" }, /either TTL/],
    ["PUT /v1/catalog/register", { Address: "192.0.2.1" }, /Node is missing/],
    ["PUT /api/services/a/instances/a", { port: "80" }, /port/],
  ] as const) {
    await ask(node, line, body);
    const [latest] = (await json(node, "/api/auth/refusals")).clients;
    assert.match(
      `${latest.action}: ${latest.why}`,
      new RegExp(`^a registration: .*${says.source}`),
    );
  }
});

test("a member has the fields that Consul's clients require, and says that it answers", async () => {
  await using node = await startRegistryNode();
  const [{ Member }, [listed]] = [
    await json(node, "/v1/agent/self"),
    await json(node, "/v1/agent/members"),
  ];
  for (const member of [Member, listed]) {
    assert.equal(`${member.Addr}:${member.Tags.port}`, await json(node, "/v1/status/leader"));
    for (const field of ["Min", "Max", "Cur"].flatMap((end) => [
      `Protocol${end}`,
      `Delegate${end}`,
    ]))
      assert.ok(member[field] > 0, field);
  }
  assert.ok((await json(node, "/v1/agent/host")).Memory.total > 0);
  assert.equal((await json(node, "/v1/agent/version")).HumanVersion, "1.21.0");
});

test("a path that Consul cleans is redirected, and not taken for a missing key", async () => {
  await using node = await startRegistryNode();
  for (const [path, wanted] of [
    ["/v1/kv?recurse", "/v1/kv/?recurse"],
    ["//v1/kv/a?raw", "/v1/kv/a?raw"],
    ["/v1//catalog/services", "/v1/catalog/services"],
    ["//other.example/v1/kv/a", null],
  ] as const) {
    const { headers, status } = await ask(node, path);
    assert.deepEqual([status, headers.get("location")], [wanted ? 301 : 404, wanted]);
  }
});
