import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, it, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type Member, startMember } from "./member.ts";
import { putAll } from "./writes.ts";

const FOUND = /^200 {"header":H,"kvs":\[{"key":"YQ==",[^}]*}\],"count":"1"}$/;

/** The path, the body, and the answer with H for each whole header. */
const CALLS: readonly (readonly [string, string, RegExp])[] = [
  ["v3/kv/range", '{"key":"YQ==","limit":"1"}', FOUND],
  ["v3/kv/range", '{"key":"YQ==","limit":1}', FOUND],
  ["v3beta/kv/range", ' {"key":"YQ","unknown":[{}],"range_end":null} trailing', FOUND],
  ["v3alpha/kv/range", '{"key":"YQ==","sort_order":2,"sortTarget":"MOD"}', FOUND],
  ["v3/kv/range", '{"key":"eg=="}', /^200 {"header":H}$/],
  ["v3/kv/range", '{"key":"YQ==","keysOnly":true}', /"version":"1"}\]/],
  ["v3/kv/txn", '{"success":[{"requestPut":{"key":"Y2M="}}]}', /"responses":\[{"response_put":/],
  [
    "v3/kv/range",
    "",
    /^400 {"error":"(etcdserver: key is not provided)","code":3,"message":"\1"}$/,
  ],
  [
    "v3/lease/grant",
    '{"ID":9223372036854775807,"TTL":60}',
    /"ID":"9223372036854775807","TTL":"60"}$/,
  ],
  [
    "v3/kv/lease/timetolive",
    '{"ID":9223372036854775806}',
    /"ID":"9223372036854775806","TTL":"-1"}$/,
  ],
  [
    "v3/lease/keepalive",
    '{"ID":1}{"ID":2}',
    /^200 {"result":{"header":H,"ID":"1"}}\n{"result":{"header":H,"ID":"2"}}\n$/,
  ],
  ["v3/lease/keepalive", '{"ID":"x"}', /^400 {"error":{"code":3,"grpc_code":3,.*"http_code":400/],
  ["v3/nope", "{}", /^404 /],
  ["v3/kv/range/", "{}", /^404 /],
  ["v3/cluster/member/add", "{}", /^501 .*--join/],
  ["v3/auth/enable", "{}", /^400 .*stays open.*--secret-file/],
  ["v3/auth/user/add", '{"name":"a","password":"b"}', /^400 .*--secret-file/],
  ["v3/auth/authenticate", '{"password":hidden}', /^400 (?!.*hidden).*not JSON/],
  ["v3/auth/authenticate", '{"password":12345}', /^400 (?!.*12345).*password/],
  ["v3/kv/range", "[]", /^400 .*must be a JSON object/],
  ["v3/kv/range", '{"key":"YQ=="', /^400 .*ends within a message/],
  ["v3/kv/range", '{"key":"!"}', /^400 .*key/],
  ["v3/kv/range", '{"key":"YQ==","limit":9223372036854775808}', /^400 .*limit/],
  [
    "v3/kv/txn",
    '{"compare":[{"key":"YQ==","result":"less"}]}',
    /^400 .*result must be one of EQUAL/,
  ],
  ["v3/kv/txn", '{"success":[{"request_put":{},"request_range":{}}]}', /^400 .*oneof/],
  ["v3/kv/txn", '{"a":'.repeat(200), /^400 .*levels deep/],
  ["v3/kv/txn", `{"success":[${"{},".repeat(30_000)}{}]}`, /^400 .*at most 20000 values/],
];

describe("the gateway", () => {
  let member: Member;
  const send = async (path: string, init: RequestInit = {}): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${member.port}/${path}`, init);
    const header = /{"cluster_id":"\d+","member_id":"\d+","revision":"\d+","raft_term":"\d+"}/g;
    return `${response.status} ${(await response.text()).replace(header, "H")}`;
  };
  before(async () => {
    member = await startMember();
    await putAll(member, ["a"]);
  });
  after(() => member[Symbol.asyncDispose]());

  it("E6: reads JSON as the clients of etcd write it, and says what is wrong with the rest", async () => {
    for (const [path, body, answer] of CALLS)
      assert.match(await send(path, { method: "POST", body }), answer);
    assert.match(await send("v3/kv/range"), /^405 /);
    await member.isIdle();
  });

  it("refuses web pages", async () => {
    const init = {
      method: "POST",
      body: '{"key":"YQ=="}',
      headers: { origin: "http://localhost" },
    };
    assert.match(await send("v3/kv/deleterange", init), /^403 .*web pages/);
  });

  it("sends each message of a stream as one chunk, which clients in Python rely on", async () => {
    const start_revision = await putAll(member, ["w1", "w2", "w3"], 600_000);
    await putAll(member, ["w4"]);
    const body = JSON.stringify({
      create_request: { key: "dw==", range_end: "eA==", start_revision },
    });
    const socket = connect(member.port, "127.0.0.1");
    socket.write(
      `POST /v3/watch HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    );
    let text = "";
    socket.on("data", (bytes) => (text += bytes));
    await eventually("the last event", () => /"dzQ=".*\n\r\n$/.test(text.slice(-300)));
    socket.destroy();
    const chunks = text.split("\r\n\r\n")[1]?.split("\r\n") ?? [];
    const messages = chunks
      .filter((_, place) => place % 2 === 1)
      .map((line) => JSON.parse(line).result);
    assert.deepEqual(
      messages.map(({ created, events }) => created ?? events.length),
      [true, 3, 1],
    );
  });

  it("answers monitors", async () => {
    assert.equal(
      await send("version"),
      '200 {"etcdserver":"3.6.11","etcdcluster":"3.6.0","storage":"3.6.0"}',
    );
    assert.equal(await send("health"), '200 {"health":"true","reason":""}');
    for (const path of ["livez", "readyz", "livez/serializable_read", "readyz/linearizable_read"])
      assert.equal(await send(path), "200 ok\n");
    assert.match(await send("livez/linearizable_read"), /^404/);
    assert.match(await send("metrics"), /^etcd_server_has_leader 1$/m);
    const series = 'caucus_etcd_requests_total{route="KV/Range",method="gateway",status="2xx"}';
    assert.equal(await member.metric(series), 6);
  });

  it("publishes the metrics that are documented", async () => {
    const page = readFileSync(
      new URL("../../../docs/operating/metrics.md", import.meta.url),
      "utf8",
    );
    const named = (text: string, pattern: RegExp): Set<string> =>
      new Set([...text.matchAll(pattern)].map(([, name, type]) => `${name} ${type}`));
    assert.deepEqual(
      named(await send("metrics"), /^# TYPE ((?:caucus_etcd|etcd|grpc_server)_\w+) (\w+)$/gm),
      named(page, /^\| `((?:caucus_etcd|etcd|grpc_server)_\w+)` \| (\w+) \|/gm),
    );
  });
});

test("H26: the port tells its metrics only under a name of its own", async () => {
  await using member = await startMember();
  const ask = async (host: string) => {
    const socket = connect(member.port, "127.0.0.1");
    socket.write(`GET /metrics HTTP/1.1\r\nhost: ${host}\r\nconnection: close\r\n\r\n`);
    return (await socket.toArray()).join("");
  };
  assert.match(await ask("rebound.example"), /^HTTP\/1.1 421 .*--http-hosts/s);
  assert.match(await ask("localhost"), /^HTTP\/1.1 200 .*etcd_server_has_leader 1/s);
});

test("a deletion or a revocation may take a minute, and other calls seven seconds", async (t) => {
  await using member = await startMember();
  const write = t.mock.method(member.node.service, "write");
  for (const path of ["kv/put", "kv/deleterange", "lease/revoke"]) {
    const init = { method: "POST", body: '{"key":"YQ==","ID":1}' };
    await (await fetch(`http://127.0.0.1:${member.port}/v3/${path}`, init)).text();
  }
  const timeouts = write.mock.calls.map((call) => call.arguments[1]?.timeoutMs);
  assert.deepEqual(timeouts, [7_000, 60_000, 60_000]);
});

test("a request that follows an ended answer at once is served, and one behind an open answer is not", async () => {
  await using member = await startMember();
  const post = (path: string, header = "") =>
    `POST /v3/${path} HTTP/1.1\r\nhost: a\r\ncontent-length: 14\r\n${header}\r\n{"key":"YQ=="}`;
  const statusesAfter = async (path: string) => {
    const socket = connect(member.port, "127.0.0.1");
    socket.write(post(path) + post("kv/put", "connection: close\r\n"));
    return (await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g);
  };
  assert.deepEqual(await statusesAfter("nope"), ["404", "200"]);
  assert.equal(await statusesAfter("kv/range"), null);
  await member.isIdle();
});
