/** A node without Raft in front of a cluster, over real sockets. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { EventSource } from "../testing/event-source.ts";
import { createFakeKvService } from "../testing/index.ts";
import {
  agentBefore,
  gossiped,
  type Member,
  standstill,
  startMembers,
  startPretender,
} from "./agent.ts";

/** What a client sees of an answer, except its date and a header that every node adds. */
async function seen(url: string, init?: RequestInit): Promise<unknown> {
  const response = await fetch(url, init);
  const { date, "x-content-type-options": _, ...headers } = Object.fromEntries(response.headers);
  return { status: response.status, headers, body: await response.text() };
}

const JSON_TYPE = { "content-type": "application/json" };

test("H80: an answer through an agent is that of the member, byte for byte", async (t) => {
  const service = createFakeKvService();
  const [member] = (await startMembers(t, 1, service)) as [Member];
  const agent = await agentBefore(t, [member.port]);
  const large = "ü".repeat(100_000);
  const requests: readonly (readonly [string, RequestInit?])[] = [
    ["/api/kv/a", { method: "PUT", body: large }],
    ["/api/kv/a"],
    ["/api/kv/a", { method: "HEAD" }],
    ["/api/kv/a", { headers: { "if-none-match": '"2"' } }],
    ["/api/kv/a", { method: "PUT", body: "b", headers: { "if-match": '"9"' } }],
    ["/api/kv/none"],
    ["/api/kv?prefix=", { headers: { accept: "application/x-ndjson" } }],
    ["/api/kv?limit=0"],
    ["/api/write", { method: "POST", body: '{"key":1}', headers: JSON_TYPE }],
    ["/api/kv/a", { method: "PUT", body: "x".repeat(2 * 1_024 * 1_024) }],
    ["/api/watch?revision=x"],
    ["/api/watch", { headers: { "last-event-id": "compacted" } }],
    ["/api/cluster"],
    ["/api/kv/a", { headers: { "caucus-cluster": "d".repeat(32) } }],
    ["/get?key=a"],
    ["/set", { method: "POST", body: "{}", headers: JSON_TYPE }],
    ["/dialects/raft-key-value/read", { method: "POST", body: '"a"' }],
  ];
  for (const [path, init] of requests) {
    service.reset();
    service.putBytes(Buffer.from("a"), Buffer.from(large));
    const direct = await seen(`http://127.0.0.1:${member.port}${path}`, init);
    service.reset();
    service.putBytes(Buffer.from("a"), Buffer.from(large));
    assert.deepEqual(await seen(`${agent.url}${path}`, init), direct, path);
  }
});

test("H80: what concerns only the agent is not passed on", async (t) => {
  const pretender = await startPretender(t, () => assert.fail("nothing may be passed on"));
  const { url } = await agentBefore(t, [pretender]);
  for (const path of ["/livez", "/health", "/members", "/spec"]) {
    assert.equal((await fetch(url + path)).status, 200, path);
  }
  assert.equal((await fetch(`${url}/api/cluster/events`)).status, 426);
  for (const path of ["/api/init", "/api/compact", "/trigger_snapshot"]) {
    const refused = await fetch(url + path, { method: "POST" });
    assert.equal(refused.status, 503, path);
    assert.match(await refused.text(), /start it with --id N/);
  }
  const ready = await (await fetch(`${url}/readyz`)).text();
  assert.match(ready, /are passed on: gossip shows node 1 of cluster c{32}"/);
});

test("H82: the member sees neither the page nor the connection of a client, and no loop", async (t) => {
  const requests: IncomingMessage[] = [];
  const port = await startPretender(t, (request, response) => {
    requests.push(request);
    request.resume().on("end", () => response.end());
  });
  const { url } = await agentBefore(t, [port]);
  const foreign = await fetch(`${url}/api/kv/a`, { headers: { origin: "http://evil.example" } });
  assert.equal(foreign.status, 403);
  const { host } = new URL(url);
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  t.after(() => socket.destroy());
  socket.write(
    `DELETE /api/kv/a HTTP/1.1\r\nHost: ${host}\r\nOrigin: ${url}\r\nSec-Fetch-Site: same-origin\r\n` +
      "Content-Type: application/json\r\nConnection: x-private, content-length\r\nX-Private: 1\r\n" +
      "X-Public: 2\r\nVia: 1.1 proxy\r\nContent-Length: 4\r\n\r\nnull",
  );
  await once(socket, "data");
  assert.equal(requests.length, 1);
  assert.deepEqual(requests[0]?.headers, {
    host: `127.0.0.1:${port}`,
    "caucus-cluster": "c".repeat(32),
    "content-type": "application/json",
    "x-public": "2",
    "content-length": "4",
    via: "1.1 proxy, 1.1 caucus-agent",
    connection: "keep-alive",
  });
  const again = await fetch(`${url}/api/kv/a`, { headers: { via: "1.1 caucus-agent" } });
  assert.equal(again.status, 503);
  assert.match(await again.text(), /passed on only once/);
  assert.equal(requests.length, 1);
});

test("H81: reads go to another member if one dies; writes only if it had no connection", async (t) => {
  let lost = 0;
  const dying = await startPretender(t, ({ socket }) => {
    lost += 1;
    socket.destroy();
  });
  const [member] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const put = { method: "PUT", body: "x" };
  const first = await agentBefore(t, [dying, member.port]);
  const unknown = await fetch(`${first.url}/api/kv/a`, put);
  assert.equal(unknown.status, 504);
  const { detail, outcome } = (await unknown.json()) as { detail: string; outcome: string };
  assert.equal(outcome, "unknown");
  assert.match(detail, /node 1 at 127\.0\.0\.1:\d+: /);
  assert.equal((await fetch(`${first.url}/api/kv/a`)).status, 404);
  assert.equal(lost, 1, "the agent avoids a member that has failed");

  const second = await agentBefore(t, [dying, member.port]);
  assert.equal((await fetch(`${second.url}/api/kv?prefix=`)).status, 200);
  assert.equal(lost, 2);

  const [closed = 0] = await freePorts(1);
  const third = await agentBefore(t, [closed, member.port]);
  assert.equal((await fetch(`${third.url}/api/kv/a`, put)).status, 200);
});

test("H81: a read goes to another member if one can't check its credential", async (t) => {
  const behind = createFakeKvService();
  const unchecked = new CaucusError("unavailable", "it can't check", { outcome: "not_applied" });
  t.mock.method(behind, "list", () => Promise.reject(unchecked));
  const [first] = (await startMembers(t, 1, behind)) as [Member];
  const [member] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const agent = await agentBefore(t, [first.port, member.port]);
  assert.equal((await fetch(`${agent.url}/api/kv?prefix=`)).status, 200);
});

test("H81: a read that one member can't serve goes to another, and the last one's refusal to the client", async (t) => {
  const filling = createFakeKvService();
  t.mock.method(filling, "list", () => Promise.reject(new CaucusError("unavailable", "it is new")));
  const [fresh] = (await startMembers(t, 1, filling)) as [Member];
  const [member] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const both = await agentBefore(t, [fresh.port, member.port]);
  assert.equal((await fetch(`${both.url}/api/kv?prefix=`)).status, 200);
  const one = await agentBefore(t, [fresh.port]);
  const refusal = await seen(`${one.url}/api/kv?prefix=`);
  assert.match(JSON.stringify(refusal), /it is new/);
  assert.deepEqual(refusal, await seen(`http://127.0.0.1:${fresh.port}/api/kv?prefix=`));
});

test("H81: an answer that breaks off is never taken for a whole one", async (t) => {
  const pretender = await startPretender(t, (request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    if (request.url === "/api/kv?prefix=a") response.write('{"key":"a"}\n');
    else response.flushHeaders();
    setImmediate(() => request.socket.destroy());
  });
  const { url } = await agentBefore(t, [pretender]);
  const part = await fetch(`${url}/api/kv?prefix=a`);
  assert.equal(part.status, 200);
  await assert.rejects(part.text());
  assert.equal((await fetch(`${url}/api/kv?prefix=b`)).status, 503);
});

test("H83: a watch whose member dies goes on at another one, without loss", async (t) => {
  const service = createFakeKvService();
  const put = (value: string): void => service.putBytes(Buffer.from("a"), Buffer.from(value));
  const members = await startMembers(t, 2, service);
  const { url } = await agentBefore(
    t,
    members.map(({ port }) => port),
  );
  const first = await EventSource.open(`${url}/api/watch`);
  put("1");
  await first.revisions(1);
  const used = members.find(({ server }) => server.connections.counts().http.open > 0);
  assert.ok(used !== undefined);
  const closing = used.server.close();
  used.server.connections.cut(100);
  await eventually("the end of the watch", () => first.hasEnded);
  await closing;
  put("2");
  const again = await EventSource.open(`${url}/api/watch`, {
    "last-event-id": String(first.lastId),
  });
  put("3");
  const revisions = (await again.revisions(2)).map(({ revision }) => revision);
  assert.deepEqual(revisions, [3, 4]);
  again.close();
});

test("H83: a watch ends when gossip declares its member dead, and when the agent stops", async (t) => {
  const [{ port }] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const agent = await agentBefore(t, [port]);
  const first = await EventSource.open(`${agent.url}/api/watch`);
  agent.show([gossiped(1, port, "dead")]);
  await eventually("the end of the first watch", () => first.hasEnded);
  const refused = await EventSource.open(`${agent.url}/api/watch`);
  assert.equal(refused.response.statusCode, 200);
  const { data } = await refused.named("unavailable");
  assert.match(String(data["reason"]), /gossip shows node 1 of cluster c+, but no sign of life/);
  agent.show([gossiped(1, port)]);
  await eventually("the member", async () => (await fetch(`${agent.url}/api/cluster`)).ok);
  const second = await EventSource.open(`${agent.url}/api/watch`);
  await second.named("mark");
  await agent.close();
  await eventually("the end of the second watch", () => second.hasEnded);
  assert.equal(second.response.complete, true);
});

test("H80: without a member in sight, the answer says what the agent sees", async (t) => {
  const { url } = await agentBefore(t, []);
  const write = await fetch(`${url}/api/kv/a`, { method: "PUT", body: "x" });
  // It has no seeds, so there is nothing to wait for.
  assert.deepEqual([write.status, write.headers.get("retry-after")], [503, null]);
  const { detail, outcome } = (await write.json()) as { detail: string; outcome: string };
  assert.equal(outcome, "not_applied");
  assert.match(detail, /gossip shows no other node/);
  assert.match(await (await fetch(`${url}/readyz`)).text(), /fail for now: gossip shows no other/);
});

test("H84: a client that reads slowly holds up the member instead of filling the agent", async (t) => {
  const piece = Buffer.alloc(64 * 1_024);
  let sent = 0;
  let hasClosed = false;
  const pretender = await startPretender(t, (_request, response) => {
    const send = (): void => {
      let hasRoom = !hasClosed;
      while (hasRoom) {
        hasRoom = response.write(piece);
        sent += piece.length;
      }
    };
    response.on("drain", send);
    response.on("close", () => {
      hasClosed = true;
    });
    send();
  });
  const { url } = await agentBefore(t, [pretender]);
  const { response } = await EventSource.open(`${url}/api/kv`);
  response.pause();
  // The buffers of the system fill first. After that, nothing moves, however much else happens.
  await standstill(url, () => sent);
  assert.ok(sent < 64 * 1_024 * 1_024, `${sent} bytes`);
  response.destroy();
  await eventually("the end of the member's answer", () => hasClosed);
});
