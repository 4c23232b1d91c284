/** The routes of the service registry. Every answer is held against the OpenAPI document. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { get, type IncomingMessage } from "node:http";
import { after, before, test } from "node:test";
import type { InstanceBody, RegistryNodeBody, ServiceBody } from "@caucus/api";
import { eventually } from "@caucus/base/testing";
import { type SentEvent, SentEventReader } from "../testing/sent-events.ts";
import {
  assertDocumented,
  documentOf,
  type OpenApiOperation,
  operationsOf,
} from "./openapi-document.ts";
import { type RegistryNode, startRegistryNode } from "./registry-node.ts";

interface Body extends ServiceBody {
  readonly instances: readonly InstanceBody[];
  readonly services: readonly ServiceBody[];
  readonly nodes: readonly RegistryNodeBody[];
  readonly events: readonly { index: number; type: string; id: string | null; reason: string }[];
  readonly more: boolean;
  readonly detail: string;
}

let node: RegistryNode;
let operations: readonly OpenApiOperation[];
before(async () => {
  node = await startRegistryNode();
  operations = operationsOf(await documentOf(node.api));
});
after(() => node[Symbol.asyncDispose]());

async function call(line: string, body?: object, status = 200): Promise<Body> {
  const [method = "", url = ""] = line.split(" ");
  const headers = body === undefined ? {} : { "content-type": "application/json" };
  const reply = await node.api.send(method, url, headers, body && JSON.stringify(body));
  assert.equal(reply.status, status, `${line}: ${reply.text}`);
  const operation = operations.find(
    (each) =>
      each.method === method &&
      new RegExp(`^${each.path.replace(/\{\w+\}/g, "[^/?]*")}(\\?|$)`).test(url),
  );
  assertDocumented(operation ?? assert.fail(line), reply, line);
  return reply.json() as unknown as Body;
}

const idsOf = async (url: string): Promise<string[]> =>
  (await call(`GET ${url}`)).instances.map(({ id }) => id);
const TTL = { checks: [{ ttl_ms: 600_000 }] };

async function watch(
  query: string,
): Promise<Disposable & { events: SentEvent[]; response: IncomingMessage }> {
  const request = get(`http://127.0.0.1:${node.port}/api/registry/watch?${query}`, {
    agent: false,
  });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const [reader, events] = [new SentEventReader(), [] as SentEvent[]];
  response.setEncoding("utf8").on("data", (text: string) => events.push(...reader.read(text)));
  response.on("error", () => {});
  await eventually("the first mark or the end", () =>
    events.some(({ name }) => name === "mark" || name === "unavailable"),
  );
  return { events, response, [Symbol.dispose]: () => void request.destroy() };
}

test("an instance is critical until its heartbeat, and its history says why it left", async () => {
  const path = "/api/services/Life/instances/a";
  await call(`PUT ${path}`, { port: 80, tags: ["v1"], weight: 5, warning_weight: 2, ...TTL });
  const state = async (): Promise<unknown> => {
    const [{ status, weight } = assert.fail()] = (await call("GET /api/services/life")).instances;
    return [status, weight, await idsOf("/api/services/LIFE?available=true")];
  };
  assert.deepEqual(await state(), ["critical", 0, []]);
  await call(`POST ${path}/heartbeat`);
  assert.deepEqual(await state(), ["passing", 5, ["a"]]);
  await call(`POST ${path}/heartbeat`, { status: "warning", output: "slow" });
  assert.deepEqual(await state(), ["warning", 2, ["a"]]);
  for (const place of [path, "/api/registry/nodes/node-1"]) {
    await call(`PUT ${place}/maintenance`, { reason: "disk" });
    assert.deepEqual(await state(), ["critical", 0, []]);
    await call(`DELETE ${place}/maintenance`);
  }
  const [listed] = (await call("GET /api/services?prefix=Li&consistency=linearizable")).services;
  assert.deepEqual(
    { ...listed, index: 0 },
    { name: "life", index: 0, passing: 0, warning: 1, critical: 0, tags: ["v1"] },
  );
  await call("DELETE /api/services/other/instances/a", undefined, 404);
  await call(`POST ${path}/heartbeat?node=elsewhere`, undefined, 404);
  await call(`DELETE ${path}?reason=retired`);
  await call(`POST ${path}/heartbeat`, undefined, 404);
  const { events, more } = await call("GET /api/registry/history?service=life&limit=2");
  assert.deepEqual(
    [events.map(({ id, type }) => `${id} ${type}`), events[0]?.reason, more],
    [["a removed", "null changed"], "retired", true],
  );
  const older = await call(
    `GET /api/registry/history?service=life&limit=1&before=${events[1]?.index}`,
  );
  assert.equal(older.events[0]?.type, "maintenance");
});

test("any name and id can be used, and lists come in pages", async () => {
  const names = ["a/b?c#d %", "history", "instances", "nodes", "watch", "ü😀"];
  for (const name of names) {
    const path = `/api/services/${encodeURIComponent(name)}`;
    await call(`PUT ${path}/instances/${encodeURIComponent(name)}`, {
      meta: JSON.parse('{"__proto__":"x"}'),
    });
    const [instance] = (await call(`GET ${path}`)).instances;
    assert.deepEqual(
      [instance?.id, Object.entries(instance?.meta ?? {})],
      [name, [["__proto__", "x"]]],
    );
  }
  const paged: string[] = [];
  for (let more = true; more; ) {
    const page = await call(
      `GET /api/services?limit=2&after=${encodeURIComponent(paged.at(-1) ?? "")}`,
    );
    paged.push(...page.services.map(({ name }) => name));
    ({ more } = page);
  }
  assert.deepEqual(
    paged,
    (await call("GET /api/services")).services.map(({ name }) => name),
  );
  assert.deepEqual(
    paged.filter((name) => names.includes(name)),
    names,
  );
  for (const id of ["1", "2", "3"])
    await call(`PUT /api/services/paged/instances/${id}`, { tags: ["all", `t${id}`] });
  assert.deepEqual(await idsOf("/api/services/paged?after=node-1/1&limit=1"), ["2"]);
  assert.deepEqual(await idsOf("/api/services/paged?tag=all&tag=t3"), ["3"]);
  assert.equal(
    (await call("GET /api/services/paged?compact=true")).instances[0]?.checks,
    undefined,
  );
  assert.deepEqual(await idsOf("/api/registry/nodes/node-1?after=1&limit=2"), ["2", "3"]);
});

test("no answer shows what a check sends", async () => {
  const base = `127.0.0.1:${node.port}/livez`;
  const checks = [`http://me:sesame@${base}?key=sesame`, `http://me:se?same@${base}`].map(
    (http) => ({
      ...{ http, headers: { "x-key": "sesame" }, body: "sesame", method: "POST" },
    }),
  );
  await call("PUT /api/services/secret/instances/secret", { port: 1, checks });
  const shown = (await call("GET /api/services/secret")).instances[0]?.checks;
  assert.deepEqual(
    shown?.map(({ target }) => target),
    [`http://${base}?…`, "http://…"],
  );
  const { registry } = node.running;
  await eventually("both results", () =>
    [1, 2].every((at) => registry.liveResult("secret", `service:secret:${at}`)?.output),
  );
  for (const path of [
    "services/secret",
    "registry/nodes/node-1",
    "registry/history",
    "registry/prometheus",
  ]) {
    assert.doesNotMatch(JSON.stringify(await call(`GET /api/${path}`)), /se.?same/);
  }
  await call("DELETE /api/services/secret/instances/secret");
});

test("bad input is refused with its cause", async () => {
  const put = "PUT /api/services/bad/instances/bad";
  const cases: readonly (readonly [string, object | undefined, RegExp])[] = [
    [put, { port: 70_000 }, /port must be an integer from 0 to 65535/],
    [put, { checks: [{}] }, /one of ttl_ms, http, tcp and grpc, but has none/],
    [put, { checks: [{ ttl_ms: 1_000, interval_ms: 1_000 }] }, /can't have interval_ms/],
    [put, { checks: [{ tcp: "127.0.0.1:1", tls_skip_verify: true }] }, /needs tls/],
    [put, { checks: [{ ttl_ms: 1_000, remove_after_ms: 5 }] }, /from 60000/],
    [put, { checks: [{ args: ["sh"] }] }, /unknown field "args"/],
    ["PUT /api/services/a%1B/instances/a", {}, /no control characters/],
    ["POST /api/services/caucus/instances/caucus/heartbeat", {}, /no TTL check/],
    ["GET /api/services?wait=1s", undefined, /wait needs index/],
    ["GET /api/services?index=1", undefined, /index needs wait/],
    ["GET /api/services?limit=1001", undefined, /from 1 to 1000/],
    ["GET /api/services/a?after=x", undefined, /NODE\/ID/],
    [`GET /api/registry/watch?${"service=a&".repeat(101)}`, undefined, /at most 100 times/],
  ];
  for (const [line, body, detail] of cases)
    assert.match((await call(line, body, 400)).detail, detail);
});

test("a long poll ends with a change of its own service", async () => {
  const { index } = await call("GET /api/services/awaited");
  const polled = call(`GET /api/services/awaited?index=${index}&wait=30s`);
  const waiting = (): number => node.running.registry.stats().waiters;
  await eventually("the wait", () => waiting() === 1);
  await call("PUT /api/services/unrelated/instances/unrelated");
  assert.equal(waiting(), 1);
  await call("PUT /api/services/awaited/instances/awaited");
  const changed = await polled;
  assert.deepEqual([changed.passing, changed.index > index], [1, true]);
  assert.equal(
    (await call(`GET /api/services/awaited?index=${changed.index}&wait=20ms`)).index,
    changed.index,
  );
});

test("a watch tells the state of its services, and then their changes", async () => {
  await call("PUT /api/services/w1/instances/w1");
  using named = await watch("service=W1&service=w2&instances=available");
  using all = await watch("");
  const told = ({ events }: typeof all): string[] =>
    events
      .filter(({ name }) => name === "")
      .map(({ data }) => `${data["name"]} ${data["passing"]}`);
  assert.deepEqual(
    named.events.map(({ name }) => name),
    ["reset", "", "", "mark"],
  );
  await call("PUT /api/services/w3/instances/w3");
  await call("DELETE /api/services/w1/instances/w1");
  await eventually("the changes", () => assert.deepEqual(told(named), ["w1 1", "w2 0", "w1 0"]));
  await eventually("all changes", () => assert.deepEqual(told(all).slice(-2), ["w3 1", "w1 0"]));
});

test("a client that does not read skips states, and gets the last one", async () => {
  const put = (id: number, port: number) =>
    call(`PUT /api/services/big/instances/big${id}`, { port, tags: ["x".repeat(15_000)] });
  const ids = Array.from({ length: 150 }, (_, id) => id);
  await Promise.all(ids.map((id) => put(id, 1)));
  const first = await call("GET /api/services/big");
  assert.ok(first.more && first.instances.length < 80, "a page ends at 1 MiB");
  using slow = await watch("service=big&instances=all");
  using quick = await watch("service=big");
  slow.response.pause();
  const hasSeen = async ({ events }: typeof slow): Promise<void> => {
    const { index } = node.running.registry.catalog().service("big");
    await eventually("the last state", () =>
      events.some(({ data }) => data["index"] === index && !data["more"]),
    );
  };
  const rounds = 20;
  for (let port = 2; port < 2 + rounds; port++) {
    await put(0, port);
    await hasSeen(quick);
  }
  slow.response.resume();
  await hasSeen(slow);
  const sizes = new Map<unknown, number>();
  for (const { data } of slow.events.filter(({ name }) => name === "")) {
    sizes.set(
      data["index"],
      (sizes.get(data["index"]) ?? 0) + (data["instances"] as unknown[]).length,
    );
  }
  assert.ok(sizes.size < rounds, `${sizes.size} states`);
  assert.deepEqual(new Set(sizes.values()), new Set([ids.length]));
  await Promise.all(ids.map((id) => call(`DELETE /api/services/big/instances/big${id}`)));
});

test("Prometheus is told the instances that have a port", async () => {
  await call("PUT /api/services/scraped/instances/s1", {
    address: "::1",
    port: 9,
    tags: ["a", "b"],
    meta: { "my-key": "v" },
    ...TTL,
  });
  await call("PUT /api/services/scraped/instances/s2");
  const labels = {
    service: "scraped",
    id: "s1",
    node: "node-1",
    status: "critical",
    tags: ",a,b,",
    meta_my_key: "v",
    node_meta_rack_id: "r1",
  };
  assert.deepEqual(await call("GET /api/registry/prometheus?service=scraped"), [
    {
      targets: ["[::1]:9"],
      labels: Object.fromEntries(
        Object.entries(labels).map(([name, value]) => [`__meta_caucus_${name}`, value]),
      ),
    },
  ]);
  assert.deepEqual(await call("GET /api/registry/prometheus?service=scraped&available=true"), []);
});

test("a node is removed with its instances", async () => {
  const { registry, source } = node.running;
  assert.ok(source !== undefined);
  const user = {
    require: async () => {},
    rights: async () => () => true,
    write: source.link.write,
  };
  await registry.writes(user).putExternalNode({ name: "far", address: "far.example", meta: [] });
  await call("PUT /api/services/remote/instances/r?node=FAR");
  assert.equal((await call("GET /api/services/remote")).instances[0]?.address, "far.example");
  const { more, nodes } = await call("GET /api/registry/nodes?limit=1");
  assert.deepEqual(
    [nodes[0]?.name, nodes[0]?.state, nodes[0]?.passing, more],
    ["far", "external", 1, true],
  );
  await call("DELETE /api/registry/nodes/far?reason=sold");
  await call("GET /api/registry/nodes/far", undefined, 404);
  assert.deepEqual(await idsOf("/api/services/remote"), []);
  assert.equal((await call("GET /api/registry/history?node=far")).events[0]?.reason, "sold");
});

test("H22: the metrics of the registry are documented, and count what the lists show", async () => {
  await call("PUT /api/services/counted/instances/counted", TTL);
  const { text } = await node.api.get("/metrics/prometheus");
  const page = await readFile(
    new URL("../../../docs/operating/metrics.md", import.meta.url),
    "utf8",
  );
  const pairs = (from: string, pattern: RegExp) =>
    new Set([...from.matchAll(pattern)].map(([, name, type]) => `${name} ${type}`));
  assert.deepEqual(
    pairs(text, /^# TYPE (caucus_registry_\w+) (\w+)/gm),
    pairs(page, /^\| `(caucus_registry_\w+)` \| (\w+)/gm),
  );
  const { services: listed } = await call("GET /api/services");
  const services = [
    ...listed,
    await call("GET /api/services/caucus"),
    await call("GET /api/services/api_gateway"),
  ];
  for (const status of ["passing", "critical"] as const) {
    const sum = services.reduce((total, service) => total + service[status], 0);
    assert.ok(text.includes(`caucus_registry_instances{status="${status}"} ${sum}\n`), status);
  }
  assert.match(text, /^caucus_registry_nodes\{state="up"\} 1\n.*^caucus_registry_cut_off 0$/ms);
});

test("a search finds a service by its name, and by the id, node, address or tag of an instance", async () => {
  await call("PUT /api/services/Sought/instances/Needle", {
    address: "fd00::7",
    port: 25,
    tags: ["zone=Z"],
  });
  const found = async (text: string) =>
    (await call(`GET /api/services?search=${encodeURIComponent(text)}`)).services.map(
      ({ name }) => name,
    );
  for (const text of ["OUGH", "needle", "fd00::7", "[fd00::7]:25", "zone=z"])
    assert.deepEqual(await found(text), ["sought"], text);
  assert.ok((await found(node.running.registry.nodeName)).includes("sought"));
  assert.deepEqual(await found("fd00::8"), []);
  await call("GET /api/services/sought?available=true&hidden=true", undefined, 400);
});

test("a search ignores case in any script, and marks the services that have exactly its text", async () => {
  for (const [name, address] of [
    ["Ärzte", "127.7.0.160"],
    ["Платежи", "127.7.0.1"],
    ["ΟΔΟΣΗΜΑ", "127.7.0.12"],
  ] as const)
    await call(`PUT /api/services/${encodeURIComponent(name)}/instances/${address.slice(8)}`, { address, port: 80 });
  for (const [text, ...expected] of [
    ["Ärzte", "Ärzte true"],
    ["a\u0308RZ", "Ärzte false"],
    ["платежи", "Платежи true"],
    ["ΟΔΟΣ", "ΟΔΟΣΗΜΑ false"],
    ["127.7.0.1", "Ärzte false", "ΟΔΟΣΗΜΑ false", "Платежи true"],
    ["127.7.0.12:80", "ΟΔΟΣΗΜΑ true"],
  ]) {
    const { services } = await call(`GET /api/services?search=${encodeURIComponent(`${text}`)}`);
    assert.deepEqual(
      services.map((each) => `${each.name} ${Object(each).exact}`),
      expected,
    );
  }
});

test("a check has the date of its event, and the same registration again wakes nobody", async () => {
  const put = async (Status: string) => {
    const Check = { Name: "disk", ServiceID: "dated", Status };
    const body = { Node: "dated", Address: "192.0.2.1", Service: { Service: "dated" }, Check };
    await node.api.send("PUT", "/v1/catalog/register", {}, JSON.stringify(body));
    const { index, instances } = await call("GET /api/services/dated");
    const { events } = await call("GET /api/registry/history?service=dated");
    assert.equal(instances[0]?.checks?.[0]?.since_ms, Object(events[0]).at_ms);
    return index;
  };
  await put("passing");
  assert.equal(await put("critical"), await put("critical"));
});

test("the keys that Consul's sessions hold are listed as locks, page by page", async () => {
  const put = async (path: string) => (await node.api.send("PUT", `/v1/${path}`, {}, "{}")).json();
  for (const keys of [["a", "b"], [], ["c"]]) {
    const { ID: id } = await put("session/create");
    for (const key of keys) await put(`kv/held/${key}?acquire=${id}`);
  }
  const page = async (after: string) =>
    Object(await call(`GET /api/locks?of=sessions&limit=1&after=${after}`));
  const names: string[] = [];
  for (let after: string | null = ""; after !== null; ) {
    const { locks, next } = await page(after);
    names.push(...locks.map(({ name }: { name: string }) => name));
    after = next;
  }
  assert.deepEqual([names.length, new Set(names)], [3, new Set(["held/a", "held/b", "held/c"])]);
  assert.deepEqual((await page("____")).locks, []);
});

test("from state level 15, the event of a check that was set names its status", async () => {
  await using old = await startRegistryNode({}, 14);
  await using later = await startRegistryNode({}, 15);
  const body = { Node: "set", Address: "192.0.2.1", Check: { Name: "power", Status: "warning" } };
  for (const [{ api }, reason] of [
    [old, "check power was set"],
    [later, "check power was set to warning"],
    [node, "check power is warning"],
  ] as const) {
    await api.send("PUT", "/v1/catalog/register", {}, JSON.stringify(body));
    assert.equal(
      Object((await api.get("/api/registry/history?node=set")).json()).events[0].reason,
      reason,
    );
  }
});
