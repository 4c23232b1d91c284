/** What existing clients of Consul send and expect, beyond the routes themselves. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type RegistryNode, startRegistryNode } from "./registry-node.ts";

let one: RegistryNode;
before(async () => {
  one = await startRegistryNode({ datacenter: "eu-west", version: "1.9.2" });
});
after(() => one[Symbol.asyncDispose]());

async function ask(line: string, body?: string) {
  const [path, method = "GET"] = line.split(" ").reverse();
  const url = `http://127.0.0.1:${one.port}/v1/${path}`;
  const answer = await fetch(url, { method, redirect: "manual", body: body ?? null });
  const { headers, status } = answer;
  return {
    status,
    headers,
    text: await answer.text(),
    index: Number(headers.get("x-consul-index")),
  };
}

async function json(line: string, body?: string) {
  const { status, text } = await ask(line, body);
  assert.equal(status, 200, `${line}: ${text}`);
  return JSON.parse(text);
}

async function compactAll(): Promise<void> {
  await json("PUT kv/other", String(one.node.service.status().revision));
  const { revision } = one.node.service.status();
  await one.node.service.write({ kind: "compact", revision });
}

/** Whether a blocking query says that something has changed since `index`. */
async function wakes(path: string, index: number): Promise<boolean> {
  return (await ask(`${path}&index=${index}&wait=20ms`)).index !== index;
}

test("the datacenter and the version are those of the options", async () => {
  const { Config, Member, Stats } = await json("agent/self");
  assert.deepEqual(
    [Config.Version, Config.Datacenter, Member.Tags.dc],
    ["1.9.2", "eu-west", "eu-west"],
  );
  assert.equal(Stats.raft.state, "Leader");
  assert.deepEqual(await json("catalog/datacenters"), ["eu-west"]);
  const [entry] = await json("health/service/caucus?dc=EU-west");
  assert.equal(entry.Node.Datacenter, "eu-west");
  const refused = await ask("catalog/nodes?dc=dc1");
  assert.match(
    `${refused.status} ${refused.text}`,
    /^400 No path to datacenter: dc must be eu-west.*--datacenter/,
  );
});

test("what has no effect in Consul is passed over, and what would have one is refused", async () => {
  await json("PUT kv/a/b?recurse&token=old", "1");
  for (const query of [
    "recurse&raw",
    "recurse&separator=/",
    "recurse&cas=1&flags=x&dc=eu-west&dc=x",
  ])
    assert.equal((await json(`kv/a?${query}`))[0].Key, "a/b");
  assert.deepEqual(await json("kv/?keys&seperator=/"), ["a/"]);
  for (const query of ["merge-central-config", "token=old", "Tag=none", "keys", "leader"])
    assert.equal((await json(`health/service/caucus?${query}`)).length, 1);
  assert.equal((await json("catalog/service/caucus?passing=x")).length, 1);
  for (const line of ["agent/members?filter=x", "catalog/nodes?sg=x"])
    assert.equal((await ask(line)).status, 400, line);
});

test("a doubled slash is redirected, unless a key has it", async () => {
  await json("PUT kv/s/t", "1");
  const { headers, status } = await ask("kv//s//t?raw");
  assert.deepEqual([status, headers.get("location")], [301, "/v1/kv/s/t?raw"]);
  await json("PUT kv//s/t", "2");
  assert.equal((await ask("kv//s/t?raw")).text, "2");
  assert.equal((await ask("kv//none")).status, 404);
});

test("H152: a compaction wakes no query whose keys are unchanged, and hides no change", async () => {
  for (const key of ["p/1", "p/2", "q/1"]) await json(`PUT kv/${key}`, "1");
  const paths = ["kv/p/?recurse", "kv/q/?keys", "kv/p/2?", "kv/none?", "kv/none/?recurse"];
  const indexes = await Promise.all(paths.map(async (path) => (await ask(path)).index));
  const woken = () => Promise.all(paths.map((path, at) => wakes(path, indexes[at] as number)));
  await compactAll();
  assert.deepEqual(await woken(), [false, false, false, false, false]);
  await json("DELETE kv/p/1");
  await json("PUT kv/q/1", "2");
  await compactAll();
  assert.deepEqual(await woken(), [true, true, false, false, false]);
});

test("H152: an index that is newer than its key and not in the history, as after a restore, is answered at once", async () => {
  await json("PUT kv/restored", "old");
  await json("PUT kv/later", "1");
  const { index } = await ask("kv/later");
  await compactAll();
  const answer = await ask(`kv/restored?raw&index=${index}&wait=10m`);
  assert.deepEqual([answer.text, answer.index], ["old", index - 1]);
});

test("the service that a node announces is listed only once somebody has chosen it", async () => {
  const { registry } = one.running;
  await eventually("it is registered", () => registry.available("api_gateway").length > 0);
  const node = await json(`catalog/node/${registry.nodeName}`);
  for (const listed of [await json("catalog/services"), node.Services])
    assert.deepEqual(Object.keys(listed), []);
  assert.deepEqual(await json("agent/services"), {});
  assert.deepEqual(await json("health/service/api_gateway"), []);
  const { gossip } = one.node;
  gossip?.updateService({ ...gossip.service() });
  await eventually("it is listed", async () => "api_gateway" in (await json("catalog/services")));
});

test("K133: catalog/register makes one entry, and one that is refused leaves nothing", async () => {
  const Service = { Service: "db" };
  const entry = (Node: string, checks: number) => {
    const Checks = Array.from({ length: checks }, (_, at) => ({ CheckID: `c${at}` }));
    return JSON.stringify({ Node, Address: "192.0.2.1", Service, Checks });
  };
  const { status, text } = await ask("PUT catalog/register", entry("far", 65));
  assert.match(`${status} ${text}`, /^400 .*at most 64 checks/);
  assert.equal(await json("catalog/node/far?consistent"), null);
  await json("PUT catalog/register", entry("far", 2));
  assert.equal((await json("health/service/db"))[0].Checks.length, 2);

  await using old = await startRegistryNode({}, 9);
  const url = `http://127.0.0.1:${old.port}/v1/catalog/register`;
  const refused = await fetch(url, { method: "PUT", body: entry("far", 2) });
  assert.match(`${refused.status} ${await refused.text()}`, /^409 .*needs state level 10/);
  assert.equal(old.running.registry.catalog().node("far"), undefined);
});

test("the operator's routes show the members of Raft", async () => {
  const { configurationIndex: Index, key: ID, rpcAddress: Address } = one.node.service.status();
  const Node = one.running.registry.nodeName;
  assert.deepEqual(await json("operator/raft/configuration?stale"), {
    Servers: [{ ID, Address, Node, Leader: true, Voter: true, ProtocolVersion: "unknown" }],
    Index,
  });
  const { FailureTolerance, Healthy, Servers } = await json("operator/autopilot/health");
  assert.deepEqual([Healthy, FailureTolerance, Servers[0].SerfStatus], [true, 0, "alive"]);
  assert.equal((await json("agent/members?wan=1"))[0].Name, `${Node}.eu-west`);
  const { consul, raft, serf_lan } = (await json("agent/self")).Stats;
  assert.deepEqual([consul.leader_addr, raft.num_peers, serf_lan.members], [Address, "0", "1"]);
});

test("below state level 10, sessions, flags and transactions say what they wait for", async () => {
  await using old = await startRegistryNode({}, 9);
  const txn = '[{"KV":{"Verb":"set","Key":"a"}}]';
  for (const [path, body] of [["session/create"], ["kv/a?flags=1"], ["txn", txn]]) {
    const request = { method: "PUT", body: body ?? null };
    const answer = await fetch(`http://127.0.0.1:${old.port}/v1/${path}`, request);
    assert.equal(answer.status, 500);
    assert.match(await answer.text(), /needs state level 10/);
  }
});

test("H150: a crowd that waits on a prefix of several pages gets one body", async (t) => {
  const { metrics, service } = one.node;
  for (const part of ["a", "b"]) {
    const keys = Array.from({ length: 600 }, (_, at) => Buffer.from(`crowd/${part}${at}`));
    await service.write({
      kind: "batch",
      operations: keys.map((key) => ({ kind: "put", key, value: key })),
    });
  }
  const { index } = await ask("kv/crowd/?recurse");
  const waits = Array.from({ length: 50 }, () => json(`kv/crowd/?recurse&index=${index}`));
  await eventually("all wait", () => metrics.counts().watches.open === 50);
  const lists = t.mock.method(service, "list");
  await json("PUT kv/crowd/new", "1");
  for (const entries of await Promise.all(waits)) assert.equal(entries.length, 1_201);
  assert.ok(lists.mock.calls.filter(({ arguments: [, limit] }) => limit > 1).length <= 3);
});

test("a list of folders has every name once, and reads little of what is inside them", async (t) => {
  const { service } = one.node;
  const sizes = { a: 1, "a/": 1_000, a0: 1, "b/": 14, "c/": 1_000, "d/": 1_000, "e/": 15, f: 1 };
  for (const [name, length] of Object.entries(sizes)) {
    const keys = Array.from({ length }, (_, at) => Buffer.from(`folders/${name}${at || ""}`));
    await service.write({
      kind: "batch",
      operations: keys.map((key) => ({ kind: "put", key, value: key })),
    });
  }
  const lists = t.mock.method(service, "list");
  const names = Object.keys(sizes).map((name) => `folders/${name}`);
  assert.deepEqual(await json("kv/folders/?keys&separator=/"), names);
  const pages = await Promise.all(lists.mock.calls.map(({ result }) => result));
  const read = pages.reduce((sum, page) => sum + (page?.encoded?.keys ?? 0), 0);
  assert.ok(read > 0 && read < 1_300, `${read} keys`);
});

test("H152: a change between the end of a wait and its read gets a new index", async (t) => {
  const { service } = one.node;
  const { list } = service;
  for (const kind of ["put", "delete"] as const) {
    await Promise.all(["a", "b"].map((key) => json(`PUT kv/late/${key}`, kind)));
    const { index } = await ask("kv/late/?recurse");
    const lists = t.mock.method(service, "list");
    const late: typeof list = async (...call) => {
      await service.write({ kind, key: Buffer.from("late/a"), value: Buffer.of(1) });
      return list.apply(service, call);
    };
    lists.mock.mockImplementationOnce(late, 1);
    assert.ok(await wakes("kv/late/?recurse", index), kind);
    lists.mock.restore();
  }
});

test("H152: a quiet range keeps an index that another member gave", async () => {
  await json("PUT kv/foreign/a", "1");
  const { revision } = one.node.service.status();
  await json("PUT kv/elsewhere", "1");
  assert.ok(!(await wakes("kv/foreign/?recurse", revision)));
});

test("a list that is too large to share is streamed, and an empty store has no names", async () => {
  await using own = await startRegistryNode();
  const get = async (query: string) =>
    (await fetch(`http://127.0.0.1:${own.port}/v1/kv/?${query}`)).json();
  assert.deepEqual(await get("keys"), []);
  for (let at = 0; at < 30; at++)
    await own.node.service.write({
      kind: "put",
      key: Buffer.from(`${at}`),
      value: Buffer.alloc(2 ** 20),
    });
  assert.equal(Object(await get("recurse")).length, 30);
});

test("V20: a check that is changed keeps its status, and its sessions", async () => {
  const register = async (Check: object) =>
    assert.equal(
      (await ask("PUT agent/service/register", JSON.stringify({ Name: "noted", Check }))).text,
      "",
    );
  await register({ TTL: "1h" });
  await ask("PUT agent/check/pass/service:noted");
  const { ID } = await json("PUT session/create", '{"Checks":["service:noted"]}');
  await register({ TTL: "8760h", Notes: "new" });
  const [{ Notes, Status }] = await json("health/checks/noted");
  assert.deepEqual(
    [Notes, Status, (await json(`session/info/${ID}`)).length],
    ["new", "passing", 1],
  );
});

test("the catalog takes a node with a space and the status unknown, but no check of a session", async () => {
  const entry = (Check: object) => JSON.stringify({ Node: "Old Box", Address: "127.0.0.9", Check });
  await json("PUT catalog/register", entry({ Name: "c", Status: "unknown" }));
  assert.equal((await json("health/node/Old%20Box"))[0].Status, "critical");
  assert.match(
    (await ask("PUT catalog/register", entry({ Name: "s", Type: "session" }))).text,
    /not supported/,
  );
});

test("a node refuses a key or a value that is not bytes", async () => {
  const [{ service }, bytes, text] = [one.node, Buffer.of(1), "hello" as never];
  await assert.rejects(
    service.write({ kind: "put", key: text, value: bytes }),
    /key must be a Uint8Array/,
  );
  await assert.rejects(
    service.write({ kind: "put", key: bytes, value: text }),
    /value must be a Uint8Array/,
  );
  await assert.rejects(service.get(text), /key must be a Uint8Array/);
});

test("catalog/register with SkipNodeUpdate needs no address, and keeps the one that a node has", async () => {
  const register = async (more: object) => {
    await json("PUT catalog/register", JSON.stringify({ Node: "bare", ...more }));
    return (await json("catalog/node/bare?consistent")).Node.Address;
  };
  const skipping = { SkipNodeUpdate: true, Service: { Service: "mail", Address: "192.0.2.7" } };
  assert.equal(await register(skipping), "unknown.invalid");
  await register({ Address: "192.0.2.8" });
  assert.equal(await register(skipping), "192.0.2.8");
});
