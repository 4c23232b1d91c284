/** H151: Consul's routes in a cluster with a secret, on a member and on an agent. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";
import { ConsulApi, filter } from "./consul-api.ts";

const REGISTER = "PUT agent/service/register";
const FILTERED = "x-consul-results-filtered-by-acls";

const cluster = await RegistryCluster.start({ secret: createSecret() });
after(() => cluster[Symbol.asyncDispose]());
const member = cluster.members.node(1);
const { auth } = createClient({
  endpoints: [`https://${member.apiAddress}`],
  transport: nodeTransport(member.tls),
});

type Grants = NonNullable<Parameters<typeof auth.setRole>[1]["grants"]>;

async function tokenOf(name: string, ...grants: Grants): Promise<string> {
  await auth.setRole(name, { grants });
  return (await auth.createToken({ name, roles: [name] })).token;
}

const agent = await cluster.addAgent("a1");
const tokens = {
  all: await tokenOf(
    "all",
    { allow: ["register", "discover"], prefix: "" },
    { allow: ["read", "write"], prefix: "" },
  ),
  web: await tokenOf("web", { allow: ["register", "discover"], prefix: "web" }),
  looker: await tokenOf(
    "looker",
    { allow: ["discover"], prefix: "web" },
    { allow: ["read"], prefix: "a/" },
  ),
  blind: await tokenOf("blind", { allow: ["register"], prefix: "web" }),
  holder: await tokenOf("holder", { allow: ["read", "write"], prefix: "a/" }),
  writer: await tokenOf("putter", { allow: ["write"], prefix: "a/" }),
};
await auth.setRole("manager", { rights: ["leases:manage"] });
const managing = (await auth.createToken({ name: "manager", roles: ["manager"] })).token;
for (const place of [member, agent])
  await new ConsulApi(place, { "x-consul-token": tokens.all }).settled();

for (const [kind, place, Node] of [
  ["a member", member, "node-1"],
  ["an agent", agent, "a1"],
] as const) {
  const as = (token: string): ConsulApi => new ConsulApi(place, { "x-consul-token": token });
  const [all, web, looker, writer] = [
    as(tokens.all),
    as(tokens.web),
    as(tokens.looker),
    as(tokens.writer),
  ];

  test(`H151, rows 36 and 37: ${kind} wants a token, in either header`, async () => {
    const [nobody, wrong] = [new ConsulApi(place), as(`${tokens.all.slice(0, -4)}AAAA`)];
    for (const line of [
      "health/service/web",
      REGISTER,
      "kv/a/k",
      "PUT kv/a/k",
      "agent/self",
      "agent/members",
      "status/peers",
    ]) {
      // The anonymous token has no rights, and gets what Consul gives such a token.
      if (line === "status/peers") assert.deepEqual(await nobody.ok(line), [member.apiAddress]);
      else if (/^health|members$/.test(line)) assert.deepEqual(await nobody.ok(line), []);
      else
        await nobody.refuses(
          403,
          /^Permission denied/,
          line,
          line === REGISTER ? { Name: "web" } : undefined,
        );
      if (/status\/|datacenters/.test(line)) await wrong.ok(line);
      else await wrong.refuses(403, /^ACL not found/, line);
    }
    await as("not a token").refuses(403, /^ACL not found/, "catalog/services");
    await nobody.refuses(403, /token|credential/, `catalog/services?token=${tokens.all}`);
    assert.equal(await nobody.ok("status/leader"), member.apiAddress);
    await new ConsulApi(place, { authorization: `Bearer ${tokens.all}` }).ok("catalog/services");
  });

  test(`K130, K132: on ${kind}, the id of a session is no credential`, async () => {
    const bearer = (token: string) => new ConsulApi(place, { authorization: `Bearer ${token}` });
    const [holder, manager, all] = [bearer(tokens.holder), bearer(managing), bearer(tokens.all)];
    const denied = (who: ConsulApi, line: string, body?: unknown) =>
      who.refuses(403, /^Permission denied/, line, body);
    const create = async (body: object) =>
      (await holder.ok<{ ID: string }>("PUT session/create", body)).ID;
    await denied(looker, "PUT session/create");
    await denied(holder, `PUT kv/a/lock?acquire=${await create({ Behavior: "delete" })}`);
    const id = await create({ LockDelay: 0 });
    for (const line of [`session/info/${id}`, `PUT session/destroy/${id}`]) await denied(all, line);
    await denied(holder, `PUT kv/b/lock?acquire=${id}`);
    assert.equal(await holder.ok(`PUT kv/a/lock?acquire=${id}`), true);
    const lease = BigInt(`0x${id.replaceAll("-", "").slice(0, 16)}`);
    for (const line of [`PUT session/renew/${id}`, `POST /api/leases/${lease}/keep-alive`]) {
      await holder.ok(line);
      for (const who of [all, manager]) await who.refuses(403, /does not own|not created/, line);
    }
    for (const verb of ["acquire", "release"]) await denied(all, `PUT kv/a/lock?${verb}=${id}`);
    const shows = async (who: ConsulApi, line: string) => {
      const { headers, text } = await who.ask(line);
      return [text.includes(`"ID":"${id}"`), headers[FILTERED]];
    };
    assert.deepEqual(await shows(holder, `session/node/${Node}`), [true, "true"]);
    assert.deepEqual(await shows(all, "session/list"), [false, "true"]);
    assert.deepEqual(await shows(manager, "session/list"), [true, undefined]);
    assert.deepEqual(await shows(looker, `session/info/${id}`), [true, undefined]);
    await denied(web, `session/info/${id}`);
    await denied(looker, `PUT session/destroy/${id}`);
    await all.ok(`PUT session/destroy/${id}`);
    assert.deepEqual(await holder.ok(`session/info/${id}`), []);
  });

  test(`on ${kind}, each operation of a transaction takes its own right`, async () => {
    const txn = (...pairs: string[][]) => pairs.map(([Verb, Key]) => ({ KV: { Verb, Key } }));
    assert.deepEqual(await writer.ok("PUT txn", txn(["set", "a/t"])), {
      Results: [],
      Errors: null,
    });
    await looker.ok("PUT txn?stale", txn(["get", "a/t"], ["get-tree", "a/"]));
    for (const [who, operations] of [
      [looker, txn(["get", "a/t"], ["get-tree", "a"])],
      [looker, txn(["set", "a/t"])],
      [writer, txn(["check-not-exists", "a/t"])],
      [writer, txn(["set", "a/u"], ["delete", "a/t"])],
    ] as const) {
      await who.refuses(403, /^Permission denied/, "PUT txn", operations);
    }
    await all.refuses(404, /^$/, "kv/a/u");
  });

  test(`H151: on ${kind}, nobody registers or removes beyond their rights`, async () => {
    await all.register({ Name: "vault", ID: "classified", Check: { TTL: "10m", CheckID: "beat" } });
    await web.register({ Name: "web", Check: { TTL: "10m" } });
    const { text } = await all.ask("health/state/any?consistent");
    const TTL = "1m";
    for (const [who, status, line, body] of [
      [web, 403, REGISTER, { Name: "vault" }],
      [web, 403, REGISTER, { Name: "web", ID: "classified" }],
      [web, 409, REGISTER, { Name: "web", Check: { TTL, CheckID: "beat" } }],
      [web, 404, "PUT agent/service/deregister/classified"],
      [web, 404, "PUT agent/service/maintenance/classified?enable=true"],
      [web, 404, "PUT agent/check/pass/beat"],
      [web, 404, "PUT agent/check/deregister/beat"],
      [web, 404, "PUT agent/check/register", { Name: "c", ServiceID: "classified", TTL }],
      [web, 403, "PUT agent/check/register", { Name: "c", TTL }],
      [web, 403, "PUT agent/maintenance?enable=true"],
      [web, 403, "PUT agent/leave"],
      [web, 403, `PUT agent/force-leave/${Node}`],
      [
        web,
        403,
        "PUT catalog/register",
        { Node: "far", Address: "192.0.2.1", Service: { Service: "web" } },
      ],
      [
        web,
        403,
        "PUT catalog/register",
        { Node, SkipNodeUpdate: true, Service: { Service: "vault" } },
      ],
      [web, 403, "PUT catalog/register", { Node, SkipNodeUpdate: true, Check: { Name: "c" } }],
      [web, 403, "PUT catalog/deregister", { Node }],
      [web, 404, "PUT catalog/deregister", { Node, ServiceID: "classified" }],
      [web, 404, "PUT catalog/deregister", { Node, CheckID: "beat" }],
      [looker, 403, REGISTER, { Name: "web", Check: { TTL: "10m" } }],
      [looker, 403, "PUT agent/check/pass/service:web"],
      [looker, 403, "PUT agent/service/deregister/web"],
    ] as const) {
      const answer = await who.ask(line, body);
      assert.equal(answer.status, status, `${line} ${JSON.stringify(body)}: ${answer.text}`);
      if (!JSON.stringify([line, body]).match(/classified|vault/))
        assert.doesNotMatch(answer.text, /classified|vault/);
    }
    assert.equal((await all.ask("health/state/any?consistent")).text, text);
  });

  test(`H151: on ${kind}, nobody discovers beyond their rights, even what was just written out for another`, async () => {
    for (const path of [
      ...[
        "catalog/services",
        "catalog/service/vault",
        `catalog/node/${Node}`,
        `catalog/node-services/${Node}`,
      ],
      ...["health/service/VAULT", "health/checks/vault", `health/node/${Node}`, "health/state/any"],
      ...[
        "agent/services",
        "agent/checks",
        `catalog/services?${filter("ServiceID == classified")}`,
      ],
    ]) {
      const [whole, part] = [await all.ask(path), await looker.ask(path)];
      assert.ok(whole.text.includes("vault") && whole.headers[FILTERED] === undefined, path);
      assert.deepEqual(
        [part.status, part.text.includes("vault"), part.headers[FILTERED]],
        [200, false, "true"],
        path,
      );
    }
    for (const path of ["agent/service/classified", "agent/health/service/name/vault"]) {
      await looker.refuses(404, /has no service/, path);
    }
    assert.equal(
      (await looker.ask("health/service/vault")).index,
      (await looker.ask("health/service/never")).index,
    );
    assert.ok((await looker.ids("web")).includes("web"));
    assert.deepEqual(
      [await writer.ok("catalog/nodes"), await writer.ok(`catalog/node/${Node}`)],
      [[], null],
    );
  });

  test(`H151: on ${kind}, the output of a check takes the right to discover`, async () => {
    const blind = as(tokens.blind);
    await blind.ok("PUT agent/check/warn/service:web?note=answered");
    for (const path of [
      "agent/checks",
      "agent/health/service/id/web",
      "agent/health/service/name/web",
    ]) {
      assert.match((await looker.ask(path)).text, /"Output":"answered"/);
      assert.match((await blind.ask(path)).text, /"Status":"warning","Notes":"","Output":""/);
    }
    assert.deepEqual(await blind.ok(`agent/checks?${filter("Output == answered")}`), {});
  });

  test(`H151: on ${kind}, a right that ends during a wait is of no use afterwards`, async () => {
    const brief = as(await tokenOf("brief", { allow: ["discover"], prefix: "vault" }));
    const { index } = await eventually("its right is known", async () => {
      const answer = await brief.ask("health/service/vault?consistent");
      return answer.text.includes("classified") && answer;
    });
    const waiting = brief.ask(`health/service/vault?index=${index}&wait=30s`);
    await brief.ask("catalog/services");
    await auth.setRole("brief", { grants: [] });
    await eventually("its right has ended", async () => (await brief.ids("vault")).length === 0);
    await all.ok("PUT agent/check/pass/beat");
    assert.equal((await waiting).text, "[]");
  });

  test(`H151: on ${kind}, keys keep their rights`, async () => {
    for (const _ of [1, 2]) assert.equal(await writer.ok("PUT kv/a/k", "v"), true);
    assert.equal((await looker.ask("kv/a/k?raw")).text, "v");
    for (const [who, line] of [
      [looker, "PUT kv/a/k"],
      [looker, "DELETE kv/a/?recurse"],
      [looker, "kv/?recurse"],
      [looker, "kv/b?index=1"],
      [writer, "kv/a/k"],
    ] as const) {
      await who.refuses(403, /^Permission denied/, line, line.startsWith("PUT") ? "v" : undefined);
    }
  });

  test(`on ${kind}, control characters stay text`, async () => {
    const odd = "\u001b[2J\r\nx: y\u0000\u009b";
    await web.register({
      Name: "web-odd",
      Tags: [odd],
      Meta: { ["__proto__"]: odd },
      Check: { TTL: "10m" },
    });
    await web.ok(`PUT agent/check/pass/service:web-odd?note=${encodeURIComponent(odd)}`);
    assert.equal((await web.checks("web-odd"))["service:web-odd"]?.Output, odd);
    assert.deepEqual(await web.ids(`web-odd?${filter("__proto__ in Service.Meta")}`), ["web-odd"]);
    await web.ok("PUT agent/service/deregister/web-odd");
    for (const [line, body] of [
      [REGISTER, { Name: `web${odd}` }],
      [REGISTER, { Name: "web", [odd]: 1 }],
      [`PUT agent/check/pass/${encodeURIComponent(odd)}`],
      [`health/service/web?${filter(`Service.ID matches \`(${odd}\``)}`],
    ] as const) {
      await web.refuses(line.includes("/pass/") ? 404 : 400, /^\P{Cc}+$/u, line, body);
    }
  });
}

test("H103: an agent takes the token of a sign-in until the password ends, and no password", async () => {
  await auth.setUser("user:ann", { roles: ["looker"] });
  await auth.setPassword("user:ann", "right");
  const { token } = await auth.signIn({ name: "ann", password: "right" });
  const ann = new ConsulApi(agent, { "x-consul-token": token });
  for (const line of ["health/service/web", "PUT txn"])
    await ann.ok(line, line === "PUT txn" ? [] : undefined);
  const atAgent = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  await assert.rejects(atAgent.auth.signIn({ name: "ann", password: "right" }), /only a member/);
  await auth.setPassword("user:ann", null);
  await eventually("it is refused", () => ann.refuses(403, /^ACL not found/, "health/service/web"));
});
