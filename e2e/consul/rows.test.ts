/**
 * Requests that were tried on a real Consul, with its answers, or with ours where the guide names a
 * difference. The cases share one cluster, and build on each other.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { after, before, test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { type CheckBody, ConsulApi, filter, type HealthEntry } from "./consul-api.ts";

const H = "health/service/web";
const REGISTER = "PUT agent/service/register";
const WEB1 = {
  ...{ ID: "web1", Name: "web", Port: 37090, Tags: ["v1", "Blue"], Meta: { ver: "1" } },
  ...{ Weights: { Passing: 10, Warning: 2 }, Check: { TTL: "10m" } },
};
const WEB2 = { ID: "web2", Name: "web", Address: "127.0.0.1", Port: 37091, Tags: ["v2"] };

let cluster: RegistryCluster;
let [a1, a2, member] = [] as unknown as [ConsulApi, ConsulApi, ConsulApi];

before(async () => {
  cluster = await RegistryCluster.start({ size: 2 });
  const agents = await Promise.all([
    cluster.addAgent("a1", ["--node-meta", "rack=r1"]),
    cluster.addAgent("a2"),
  ]);
  [a1, a2] = [new ConsulApi(agents[0]), new ConsulApi(agents[1])];
  member = new ConsulApi(cluster.members.node(1));
  await Promise.all(
    [a1, a2, member, new ConsulApi(cluster.members.node(2))].map((api) => api.settled()),
  );
});
after(() => cluster[Symbol.asyncDispose]());

function statuses(checks: Record<string, CheckBody>): Record<string, string> {
  return Object.fromEntries(Object.entries(checks).map(([id, { Status }]) => [id, Status]));
}

test("rows 1 to 7: an instance begins critical, and follows its heartbeats", async () => {
  await a1.register(WEB1);
  assert.deepEqual(statuses(await a1.checks("web", "web1")), {
    serfHealth: "passing",
    "service:web1": "critical",
  });
  const [{ Node, Service }] = await a1.ok<[HealthEntry]>(H);
  assert.deepEqual(
    [Service["Address"], Service["Weights"], Node["Meta"]],
    ["", WEB1.Weights, { rack: "r1" }],
  );
  assert.match(String(Node["ID"]), /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/);
  assert.deepEqual(await a1.ids("web?passing"), []);
  await a1.ok("PUT agent/check/pass/service:web1?note=hi");
  await a1.register(WEB1);
  const { Output, Status } = (await a1.checks("web", "web1"))["service:web1"] as CheckBody;
  assert.deepEqual([Status, Output], ["passing", "hi"]);
  await a1.ok("PUT agent/check/warn/service%3Aweb1");
  assert.deepEqual(
    [await a1.ids("web?passing=1"), await a1.ids("web?passing=false")],
    [[], ["web1"]],
  );
  await a1.refuses(400, /^passing must be true or false/, `${H}?passing=x`);
  await a1.refuses(429, /^warning$/, "agent/health/service/name/web?format=text");
  await a1.refuses(429, /^\{"AggregatedStatus":"warning"/, "agent/health/service/id/web1");
  await a1.ok("PUT agent/check/update/service:web1", { Status: "passing" });
  await a1.refuses(400, /^Status must be one of/, "PUT agent/check/update/service:web1", {
    Status: "x",
  });
  assert.deepEqual(await a1.ids("web?passing"), ["web1"]);
});

test("rows 8 to 11: what is unknown or malformed is refused in one line", async () => {
  await a1.refuses(404, /^Unknown check ID "none"$/, "PUT agent/check/pass/none");
  const { headers, status } = await a1.ask("agent/check/pass/service:web1");
  assert.deepEqual(
    [status, headers.allow, headers["content-type"]],
    [405, "PUT", "text/plain; charset=utf-8"],
  );
  await a1.refuses(404, /no instance "none"/, "PUT agent/service/deregister/none");
  await a1.refuses(400, /must end with/, "PUT agent/service/deregister/");
  const Name = "bad";
  for (const [body, says] of [
    [{}, /^Name is missing/],
    ["{", /not JSON/],
    [undefined, /must be an object/],
    [{ Name, Bogus: 1 }, /unknown field "Bogus"/],
    [{ Name, Port: "80" }, /^Port must be a number/],
    [{ Name, Port: 65_536 }, /^port must be an integer from 0 to 65535/],
    [{ Name, Address: "0.0.0.0" }, /^address must be/],
    [{ Name, Weights: { Passing: 0 } }, /weight when passing/],
    [{ Name, Meta: { "a b": "c" } }, /key in meta/],
    [{ Name, Check: { HTTP: "http://127.0.0.1:1/" } }, /must have an Interval/],
    [{ Name, Check: { TTL: "5" } }, /^TTL must be a duration/],
    [{ Name, Check: { Args: ["true"], Interval: "1s" } }, /run commands/],
    [{ Name, Check: { TTL: "5s", TCP: ":1" } }, /either TTL, or one of/],
    [{ Name, Check: { TTL: "5s", CheckID: "serfHealth" } }, /reserved/],
    [{ Name, Connect: { Native: true } }, /service mesh/],
    [{ Name, Connect: { SidecarService: {} } }, /service mesh/],
    [{ Name, Namespace: "a" }, /namespaces/],
  ] as const) {
    await a1.refuses(400, says, REGISTER, body);
  }
  assert.deepEqual(await a1.ids(Name), []);
});

test("rows 12 and 13: spellings of fields, and the ids of checks", async () => {
  await a1.register({ name: "s", enable_tag_override: true, check: { ttl: 5_000_000_000 } });
  assert.equal((await a1.ok<HealthEntry["Service"]>("agent/service/s"))["EnableTagOverride"], true);
  await a1.ok("PUT agent/service/deregister/s");
  await a1.register({
    Name: "pg",
    ID: "pg/p1",
    Check: {},
    Checks: null,
    Kind: "",
    Proxy: null,
    Connect: {},
  });
  assert.deepEqual(Object.keys(await a1.checks("pg", "pg/p1")), ["serfHealth"]);
  await a1.ok("PUT agent/service/deregister/pg%2Fp1");
  const [Name, Check] = ["m", { TTL: "10m" }];
  const own = async (): Promise<string[]> => Object.keys(await a1.checks("m")).slice(1);
  await a1.register({ Name, Checks: [Check, Check] });
  assert.deepEqual(await own(), ["service:m:1", "service:m:2"]);
  await a1.register({ Name, Check });
  assert.deepEqual(await own(), ["service:m:1", "service:m:2", "service:m"]);
  await a1.register({ Name, Check }, "?replace-existing-checks=true");
  assert.deepEqual(await own(), ["service:m"]);
});

async function listening(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("rows 14 and 15: the results of probes, whose headers no read shows", async (t) => {
  const http = createServer(({ headers, url = "" }, answer) => {
    const status = headers["x-key"] === "classified" ? Number(url.slice(1)) : 500;
    if (status > 0) answer.writeHead(status, { location: "/200" }).end();
  });
  const grpc = createHttp2Server(async (call, answer) => {
    const isServing = !Buffer.concat(await call.toArray()).includes("off");
    answer.setHeader("content-type", "application/grpc");
    answer.addTrailers({ "grpc-status": "0" });
    answer.end(Buffer.from([0, 0, 0, 0, 2, 8, isServing ? 1 : 2]));
  });
  t.after(() => {
    http.close().closeAllConnections();
    grpc.close();
  });
  const [at, grpcAt, [closed]] = [await listening(http), await listening(grpc), await freePorts(1)];
  const byHttp = (path: number) => ({
    HTTP: `http://${at}/${path}`,
    Header: { "X-Key": ["classified"] },
  });
  const cases = [
    [byHttp(204), "passing"],
    [byHttp(429), "warning"],
    [byHttp(404), "critical"],
    [{ ...byHttp(0), Timeout: "100ms" }, "critical"],
    [byHttp(302), "passing"],
    [{ ...byHttp(302), DisableRedirects: true }, "critical"],
    [
      { ...byHttp(204), HTTP: `http://${at.replace(/.*:/, ":")}/204`, TCP: `:${closed}` },
      "passing",
    ],
    [{ TCP: at.replace(/.*:/, ":"), Method: "GET", Header: { A: ["b"] }, Shell: "sh" }, "passing"],
    [{ GRPC: grpcAt.replace(/.*:/, ":"), Interval: "10ms", Timeout: "9000h" }, "passing"],
    [{ TCP: at }, "passing"],
    [{ TCP: `127.0.0.1:${closed}` }, "critical"],
    [{ GRPC: grpcAt }, "passing"],
    [{ GRPC: `${grpcAt}/off` }, "critical"],
    [{ TTL: "100ms", Interval: "" }, "critical"],
  ] as const;
  // Each begins with another status than it must reach.
  const Checks = cases.map(([check, status]) => ({
    ...{ Interval: "1m", Status: status === "passing" ? "critical" : "passing" },
    ...check,
  }));
  await a1.register({ Name: "probed", Checks });
  await eventually("all results", async () => {
    const checks = await a1.ok<CheckBody[]>("health/checks/probed");
    assert.deepEqual(
      checks.map(({ Status }) => Status),
      cases.map(([, status]) => status),
    );
    assert.match(checks.at(-1)?.Output ?? "", /TTL expired/);
  });
  for (const path of ["health/state/any", "agent/checks", "health/service/probed"]) {
    assert.doesNotMatch((await a1.ask(path)).text, /classified/);
  }
  await a1.ok("PUT agent/service/deregister/probed");
});

test("what has no effect in Consul is passed over", async () => {
  const lan_ipv6 = { Address: "2001:db8::7", Port: 80 };
  const Check = { CheckID: "twice", TTL: "10m", OutputMaxSize: 4_096, ServiceID: "x" };
  await a1.register({
    Name: "lax",
    Kind: "typical",
    Token: "x",
    TaggedAddresses: { lan_ipv6, wan: { Address: "", Port: 0 } },
    Checks: [Check, { ...Check, Status: "passing", SuccessBeforePassing: -1 }],
  });
  const { TaggedAddresses } = await a1.ok<{ TaggedAddresses: object }>("agent/service/lax");
  assert.deepEqual([TaggedAddresses, await a1.ids("lax?passing")], [{ lan_ipv6 }, ["lax"]]);
  await a1.ok("PUT agent/service/deregister/lax");
  const node = { Node: "rds_prod", Address: "192.0.2.20" };
  const Definition = { TCP: "127.0.0.1:1", Interval: "10s" };
  await a1.refuses(400, /^ID must be a UUID/, "PUT catalog/register", { ...node, ID: "x" });
  await a1.ok("PUT catalog/register", {
    ...node,
    ID: "40e4a748-2192-161a-0510-9bf59fe950b5",
    Service: { Service: "billing" },
    Check: { Name: "port", Status: "passing", ServiceID: "billing", Definition },
  });
  assert.deepEqual(statuses(await a1.checks("billing")), { port: "passing" });
  await a1.ok("PUT catalog/deregister", { ...node, ServiceID: "billing", CheckID: "port" });
  assert.deepEqual(await a1.ids("billing"), []);
  await a1.ok("PUT catalog/deregister", node);
});

test("rows 16 to 19: maintenance, and checks of the node", async () => {
  await a2.register(WEB2);
  const passing = (): Promise<string[]> => a1.ids("web?passing&consistent");
  await a1.ok("PUT agent/service/maintenance/web1?enable=true&reason=why");
  await a1.register(WEB1);
  const { Notes, Status } = (await a1.checks("web", "web1"))[
    "_service_maintenance:web1"
  ] as CheckBody;
  assert.deepEqual([Status, Notes, await passing()], ["critical", "why", ["web2"]]);
  await a1.refuses(503, /^maintenance$/, "agent/health/service/id/web1?format=text");
  await a1.ok("PUT agent/service/maintenance/web1?enable=false");
  await a1.refuses(400, /^enable must be/, "PUT agent/service/maintenance/web1");
  await a1.refuses(404, /no instance/, "PUT agent/service/maintenance/none?enable=true");
  await a1.ok("PUT agent/maintenance?enable=true");
  assert.equal((await a1.checks("web", "web1"))["_node_maintenance"]?.Status, "critical");
  assert.deepEqual(await passing(), ["web2"]);
  await a1.ok("PUT agent/maintenance?enable=false");
  await a1.ok("PUT agent/check/register", { Name: "n", TTL: "1m" });
  assert.deepEqual(await passing(), ["web2"]);
  await a1.ok("PUT agent/check/deregister/n");
  assert.deepEqual(await passing(), ["web1", "web2"]);
});

test("rows 20 to 27: lists, their parameters and their filters", async () => {
  const services = await a1.ok<Record<string, string[]>>("catalog/services");
  assert.deepEqual([services["web"], services["caucus"]], [["v1", "Blue", "v2"], undefined]);
  assert.deepEqual(await a1.ok(`catalog/services?${filter("v2 in ServiceTags")}`), { web: ["v2"] });
  assert.ok((await a1.ask("health/service/none")).index >= 1);
  const both = ["web1", "web2"];
  for (const [rest, ids] of [
    ["WEB", both],
    ["none", []],
    ["web?tag=blue", ["web1"]],
    ["web?tag=v1&tag=v2", []],
    ["web?node-meta=rack:r1", ["web1"]],
    ["web?dc=dc1&ns=&cached&pretty&stranger=1", both],
    ["web?near=a2", ["web2", "web1"]],
    ["web?max_stale=1ms", both],
    [`web?${filter('Service.Meta.ver == "1"')}`, ["web1"]],
    [`web?${filter('Service.Meta.ver != "1"')}`, ["web2"]],
    [`web?${filter("v1 in Service.Tags")}`, ["web1"]],
    [`web?${filter("blue in Service.Tags")}`, []],
    [`web?${filter("Service.Meta is empty")}`, ["web2"]],
    [`web?${filter('Service.ID matches "^w.*2$"')}`, ["web2"]],
  ] as const) {
    assert.deepEqual(await a1.ids(rest), ids, rest);
  }
  for (const [query, says] of [
    ["dc=nope", /^No path to datacenter: dc must be dc1/],
    ["stale&consistent", /can't be combined/],
    ["index=x", /^index must be/],
    ["wait=5", /^wait must be a duration/],
    ["ns=a", /^namespaces/],
    ["peer=a", /^namespaces/],
    ["tag=%ff", /percent-encoded/],
    [filter("Bogus == 1"), /unknown field "Bogus"/],
    [filter("Service.Port =="), /must go on with a value/],
    [filter("(".repeat(4_000)), /levels deep/],
  ] as const) {
    await a1.refuses(400, says, `${H}?${query}`);
  }
});

test("the lists of nodes, checks and members", async () => {
  const column = async (path: string, field: string): Promise<unknown[]> =>
    (await a1.ok<Record<string, unknown>[]>(path)).map((each) => each[field]);
  const nodes = ["a1", "a2", "node-1", "node-2"];
  assert.deepEqual(await column("catalog/nodes", "Node"), nodes);
  assert.deepEqual(await column("agent/members?segment=_all", "Name"), nodes);
  assert.equal(new Set(await column("catalog/nodes", "ID")).size, 4);
  assert.deepEqual(await column("catalog/service/web", "ServicePort"), [37090, 37091]);
  assert.deepEqual(await column("health/state/critical", "CheckID"), ["service:m"]);
  assert.deepEqual(await column("health/node/a2", "CheckID"), ["serfHealth"]);
  const { Services } = await a1.ok<{ Services: object }>("catalog/node/a2");
  assert.deepEqual(Object.keys(Services), ["web2"]);
  assert.deepEqual(Object.keys(await a1.ok(`agent/services?${filter("Port == 37090")}`)), ["web1"]);
  assert.equal(await a1.ok("catalog/node/none"), null);
  assert.deepEqual(await a1.ok("catalog/datacenters"), ["dc1"]);
  assert.match(
    (await a1.ask("agent/self")).text,
    /"Datacenter":"dc1".*"NodeName":"a1".*"Server":false/,
  );
  const peers = await a1.ok<string[]>("status/peers");
  assert.ok(peers.length === 2 && peers.includes(await a1.ok("status/leader")));
});

test("the catalog takes nodes that run no Caucus, and removes from any node", async () => {
  const node = { Node: "DB.example", Address: "192.0.2.7", NodeMeta: { external: "true" } };
  const entry = {
    ...node,
    Service: { Service: "db", Port: 5432, Weights: { Passing: 0, Warning: 0 } },
  };
  const Check = { CheckID: "up", ServiceID: "db", Status: "passing" };
  await a1.refuses(400, /^ServiceID must name/, "PUT catalog/register", { ...node, Check });
  assert.equal(await a1.ok("catalog/node/db.example"), null);
  assert.equal(await a1.ok("PUT catalog/register", { ...entry, Check }), true);
  assert.deepEqual(statuses(await a1.checks("db")), { up: "passing" });
  await a1.ok("PUT catalog/register", { ...node, Check: { ...Check, Status: "warning" } });
  assert.deepEqual(statuses(await a1.checks("db")), { up: "warning" });
  for (const [what, left] of [
    [{ CheckID: "up" }, ["db"]],
    [{ ServiceID: "db" }, []],
    [{}, []],
    [{}, []],
  ]) {
    assert.equal(await a1.ok("PUT catalog/deregister", { Node: node.Node, ...what }), true);
    assert.deepEqual([await a1.ids("db"), await a1.checks("db")], [left, {}]);
  }
  assert.equal(await a1.ok("catalog/node/db.example"), null);
  await a2.ok("PUT catalog/deregister", { Node: "a1", ServiceID: "m" });
  assert.deepEqual(await a1.ids("m?consistent"), []);
});

test("rows 28 to 31 and 33: a read waits for a change of its own service, and only for that", async () => {
  const first = await a1.ask(H);
  const sinceMs = performance.now();
  const waiting = a1.ask(`${H}?index=${first.index}&wait=800ms`);
  await a1.register({ Name: "other" });
  await a1.ok("PUT agent/check/pass/service:web1?note=new");
  await a2.register(WEB2);
  const late = await waiting;
  assert.ok(performance.now() - sinceMs >= 799);
  assert.deepEqual([late.index, late.text], [first.index, first.text]);
  assert.match((await a1.ask("agent/checks")).text, /"Output":"new"/);
  const woken = [a1, a2, member].map((api) => api.ask(`${H}?stale&index=${first.index}`));
  await a1.ok("PUT agent/check/fail/service:web1");
  const answers = await Promise.all(woken);
  const { index, text } = await a1.ask(H);
  assert.ok(index > first.index && text.includes('"critical"'));
  for (const answer of answers) assert.deepEqual([answer.index, answer.text], [index, text]);
  for (const given of [0, 1, 99_999_999])
    assert.equal((await a1.ask(`${H}?index=${given}`)).index, index);
});

test("row 32: a read waits for a name that does not exist", async () => {
  const next = async (index: number, change: () => Promise<unknown>, wait = "5m") =>
    (await Promise.all([a1.ask(`health/service/new?index=${index}&wait=${wait}`), change()]))[0];
  const come = await next((await a1.ask("health/service/new")).index, () =>
    a2.register({ Name: "new" }),
  );
  assert.match(come.text, /"ID":"new"/);
  const gone = await next(come.index, () => a2.ok("PUT agent/service/deregister/new"));
  assert.ok(gone.text === "[]" && gone.index > come.index);
  const same = await next(gone.index, () => a1.ok("PUT agent/service/deregister/other"), "300ms");
  assert.equal(same.index, gone.index);
});

test("in every list, an answer changes only with its index, and a change wakes its readers", async () => {
  const paths = [
    "catalog/nodes",
    "catalog/node/a2",
    "health/node/a2",
    "health/state/any",
    "catalog/services",
  ];
  const changes = [
    () => a2.register({ Name: "moving", Check: { TTL: "10m" } }),
    () => a2.ok("PUT agent/check/pass/service:moving"),
    () => a2.ok("PUT agent/maintenance?enable=true"),
    () => a2.ok("PUT agent/maintenance?enable=false"),
    () => a2.ok("PUT agent/service/deregister/moving"),
  ];
  for (const change of changes) {
    const earlier = await Promise.all(paths.map((path) => a1.ask(`${path}?consistent`)));
    await change();
    for (const [at, { index, text }] of earlier.entries()) {
      const now = await member.ask(`${paths[at]}?consistent`);
      if (now.text !== text) assert.ok((await a1.ask(`${paths[at]}?index=${index}`)).index > index);
    }
  }
  const { index } = await a1.ask("catalog/nodes?consistent");
  const woken = a1.ask(`catalog/nodes?index=${index}`);
  await a2.register({ Name: "unseen" });
  await a2.ok("PUT catalog/register", { Node: "far", Address: "192.0.2.8" });
  assert.match((await woken).text, /"Node":"far"/);
});

test("rows 38 to 44: keys, which are those of /api/kv", async () => {
  for (const path of ["kv/none", "kv/none?recurse", "kv/none?keys"]) {
    const { headers, index, status, text } = await a1.ask(path);
    assert.deepEqual(
      [status, text, index >= 1, headers["x-consul-knownleader"]],
      [404, "", true, "true"],
    );
  }
  await a1.refuses(400, /^flags must be/, "PUT kv/t/a?flags=18446744073709551616", "v");
  assert.equal(await a1.ok("PUT kv/t%2Fa?flags=0", "v"), true);
  const { index, text } = await a1.ask("kv/t/a");
  const entry = {
    LockIndex: 0,
    Key: "t/a",
    Flags: 0,
    Value: "dg==",
    CreateIndex: index,
    ModifyIndex: index,
  };
  assert.deepEqual(JSON.parse(text), [entry]);
  for (const path of ["kv/t/a?raw", "/api/kv/t/a"]) assert.equal((await a1.ask(path)).text, "v");
  assert.equal(await a1.ok("PUT kv/t/a?cas=0", "v"), false);
  assert.equal(await a1.ok("PUT kv/t/a", "v"), true);
  assert.equal((await a1.ask("kv/t/a")).index, index);
  assert.equal(await a1.ok(`PUT kv/t/a?cas=${index}`, "w"), true);
  assert.equal(await a1.ok(`PUT kv/t/a?cas=${index}`, "w"), false);
  for (const key of ["t/d/e", "t/d/f"]) assert.equal(await a1.ok(`PUT kv/${key}?cas=0`), true);
  assert.match((await a1.ask("kv/t/d/e")).text, /"Value":null/);
  assert.deepEqual(await a1.ok("kv/t/?keys&separator=/"), ["t/a", "t/d/"]);
  for (const [rest, isGone] of [
    ["none", true],
    ["none?cas=3", true],
    ["t/a?cas=1", false],
    ["t/a?cas=0", false],
  ]) {
    assert.equal(await a1.ok(`DELETE kv/${rest}`), isGone);
  }
  await a1.refuses(400, /^Conflicting flags/, "PUT kv/t/a?cas=1&acquire=x", "v");
  const listed = await a1.ask("kv/t/?recurse");
  await a1.ok("PUT kv/elsewhere", "v");
  assert.equal((await a1.ask(`kv/t/?recurse&index=${listed.index}&wait=50ms`)).index, listed.index);
  const woken = [`kv/t/?recurse&index=${listed.index}`, `kv/t/d/e?index=${listed.index}`].map(
    (path) => a1.ask(path),
  );
  await a1.ok("DELETE kv/t/d/e");
  for (const answer of await Promise.all(woken))
    assert.ok(answer.index > listed.index && !answer.text.includes("t/d/e"));
  assert.equal((await a1.ask("kv/t/a?index=99999999&stale")).status, 200);
  await a1.ok("DELETE kv/t/?recurse");
  assert.deepEqual(await a1.ok("kv/?keys"), ["elsewhere"]);
});

test("a key whose last write is compacted is waited for, and a list has all its pages", async () => {
  const { index } = await member.ask("kv/elsewhere");
  const json = new ConsulApi(cluster.members.node(1), { "content-type": "application/json" });
  const keys = Array.from({ length: 1_100 }, (_, at) => `many/${1_000 + at}/key`);
  for (let at = 0; at < keys.length; at += 100) {
    await json.ok("POST /api/txn", {
      success: keys.slice(at, at + 100).map((key) => ({ op: "put", key, value: "v" })),
    });
  }
  await json.ok("POST /api/kv/compact", { revision: (await member.ask("kv/none")).index });
  const sinceMs = performance.now();
  assert.equal((await member.ask(`kv/elsewhere?index=${index}&wait=200ms`)).index, index);
  assert.ok(performance.now() - sinceMs >= 199);
  assert.deepEqual(
    (await a1.ok<{ Key: string }[]>("kv/many?recurse")).map(({ Key }) => Key),
    keys,
  );
  assert.deepEqual(await a1.ok("kv/many?keys&separator=/"), ["many/"]);
  await a1.ok("PUT kv/many0", "v");
  assert.deepEqual(await a1.ok("kv/many?keys&separator=/"), ["many/", "many0"]);
});

test("H154: a session is on the node that was asked, and ends with that node's check", async () => {
  const create = async (api: ConsulApi, body?: object) =>
    (await api.ok<{ ID: string }>("PUT session/create", body)).ID;
  await a1.ok("PUT agent/check/register", { Name: "gate", TTL: "10m", Status: "passing" });
  const id = await create(a1, { TTL: "10s", Checks: ["gate"] });
  const nodeOf = async (line: string) => (await a2.ok<{ Node: string }[]>(line))[0]?.Node;
  assert.equal(await nodeOf(`PUT session/renew/${id}`), "a1");
  assert.equal(await nodeOf(`session/info/${await create(member)}`), "node-1");
  const lease = BigInt(`0x${id.replaceAll("-", "").slice(0, 16)}`);
  assert.match((await a1.ask(`/api/leases/${lease}`)).text, /"ttl_ms":20000/);
  assert.equal(await a1.ok(`PUT kv/held?acquire=${id}&flags=3304740253564472344`, "v"), true);
  const paths = ["kv/held", `session/info/${id}`, "session/node/A1"];
  const before = await Promise.all(paths.map((path) => a2.ask(path)));
  assert.match(before[0]?.text ?? "", /"Flags":3304740253564472344,.*"Session"/);
  for (const { text } of before) assert.ok(text.includes(id));
  const woken = paths.map((path, at) => a2.ask(`${path}?index=${before[at]?.index}`));
  await a1.ok("PUT agent/check/fail/gate");
  for (const { status, text } of await Promise.all(woken))
    assert.deepEqual([status, text.includes(id)], [200, false]);
  await a1.refuses(404, /^Session id .* not found/, `PUT session/renew/${id}`);
  await a1.refuses(500, /^Check 'gate' is in critical/, "PUT session/create", { Checks: ["gate"] });
  await a1.ok("PUT agent/check/deregister/gate");
  const value = Buffer.alloc(512 * 1_024, 1).toString("base64");
  await a1.ok("PUT txn", [{ KV: { Verb: "set", Key: "held", Value: value }, Node: null }]);
  assert.ok((await a1.ask("PUT txn", [{ KV: { Verb: "get", Key: "held" } }])).text.includes(value));
});

test("rows 48 to 51: the other routes are refused by name", async () => {
  for (const [line, says] of [
    ["agent/connect/ca/roots", /^Connect/],
    ["health/connect/web", /^Connect/],
    ["acl/replication", /ACL routes/],
    ["query", /prepared queries/],
    ["PUT event/fire/x", /\/api\/watch/],
  ] as const) {
    await a1.refuses(501, says, line);
  }
  await a1.refuses(404, /^there is no \/v1\/nothing/, "nothing");
});

test("a page of another site can't write, and any other client may name any content type", async () => {
  const [agent] = cluster.agents as unknown as [{ apiAddress: string }];
  const page = new ConsulApi(agent, {
    origin: "https://evil.example",
    "content-type": "application/json",
  });
  await page.refuses(403, /another site|origin/, REGISTER, { Name: "evil" });
  await page.refuses(403, /another site|origin/, "PUT kv/evil", "v");
  for (const type of ["application/x-www-form-urlencoded", "text", ""]) {
    await new ConsulApi(agent, { "content-type": type }).register({ Name: "typed" });
  }
});

test("row 35: the instances of a killed agent turn critical, and stay in the catalog", async () => {
  const { index } = await a1.ask(`${H}?consistent`);
  await cluster.agents.find(({ name }) => name === "a2")?.kill();
  await a1.ask(`${H}?index=${index}`);
  assert.equal((await a1.checks("web", "web2"))["serfHealth"]?.Status, "critical");
  assert.match((await a1.ask("catalog/service/web")).text, /"ServiceID":"web2"/);
  assert.match((await a1.ask("health/state/critical")).text, /"Node":"a2","CheckID":"serfHealth"/);
});

test("H155, row 34: without a quorum, stale reads go on and say so", async () => {
  assert.equal((await a1.ask(H)).headers["x-consul-knownleader"], "true");
  await cluster.members.node(2).kill("SIGKILL");
  await eventually("no leader", async () => {
    assert.equal(await a1.ok("status/leader"), "");
    for (const path of [`${H}?cached`, `${H}?stale`]) {
      const { headers, status, text } = await a1.ask(path);
      assert.deepEqual(
        [status, headers["x-consul-knownleader"], text.includes("web1")],
        [200, "false", true],
      );
    }
  });
  await a1.refuses(500, /leader|quorum/, "PUT session/create");
});

test("a node that stops answers the reads that wait", async () => {
  const { index } = await a1.ask(H);
  const waiting = a1.ask(`${H}?index=${index}`);
  await a1.ask(H);
  await cluster.agents.find(({ name }) => name === "a1")?.kill("SIGTERM");
  assert.equal((await waiting).index, index);
});
