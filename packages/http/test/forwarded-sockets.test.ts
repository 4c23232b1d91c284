/** `/api/socket` of a node without Raft, over real sockets. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { type WebSocket, WebSocketServer } from "ws";
import { createFakeKvService } from "../testing/index.ts";
import { agentBefore, gossiped, type Member, standstill, startMembers } from "./agent.ts";
import { SocketClient } from "./socket-client.ts";

async function connect(t: TestContext, url: string, headers = {}): Promise<SocketClient> {
  const client = new SocketClient(url, { headers });
  t.after(() => client.socket.terminate());
  await client.opened;
  return client;
}

/** Returns the port of a member that does whatever `serve` says with each WebSocket. */
async function startPretender(t: TestContext, serve: (socket: WebSocket) => void): Promise<number> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", serve);
  t.after(() => {
    for (const client of server.clients) client.terminate();
    server.close();
  });
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

test("H85: a WebSocket through an agent is that of the member", async (t) => {
  const service = createFakeKvService();
  const [member] = (await startMembers(t, 1, service)) as [Member];
  const { url } = await agentBefore(t, [member.port]);
  await service.write({ kind: "grant-lease", lease: 7n, ttlMs: 10_000 });
  const client = await connect(t, url);
  await client.watch({ id: "w", prefix: "a" });
  const value = "ü".repeat(100_000);
  service.putBytes(Buffer.from("a"), Buffer.from(value));
  const [told] = await client.heard({ kind: "events", id: "w" });
  assert.ok(JSON.stringify(told).includes(value));
  client.send({ kind: "renew", leases: ["7"] });
  await client.heard({ kind: "renewed" });
  client.socket.send("hello");
  assert.deepEqual(await client.ended, [1008, "messages must be JSON"]);
  await eventually("no connection", () => member.server.connections.counts().http.open === 0);
  const other = { "caucus-cluster": "d".repeat(32) };
  await assert.rejects(connect(t, url, other), /Unexpected server response: 4/);
  assert.equal((await fetch(`${url}/api/socket`)).status, 426);
});

test("H82: the agent judges the page and the host name of a WebSocket, the member does not", async (t) => {
  const [{ port }] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const { url } = await agentBefore(t, [port]);
  await assert.rejects(connect(t, url, { origin: "http://evil.example" }), /403/);
  await assert.rejects(connect(t, url, { host: "evil.example" }), /421/);
  await (await connect(t, url, { origin: url })).watch({ id: "w" });
});

test("H85: a member that can't be reached is passed over; without any, the client is told", async (t) => {
  const [closed = 0] = await freePorts(1);
  const [{ port }] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const first = await agentBefore(t, [closed, port]);
  await (await connect(t, first.url)).watch({ id: "w" });
  for (const [ports, reason] of [
    [[], /gossip shows no other node/],
    [[closed], /node 1 at 127\.0\.0\.1:\d+: .*ECONNREFUSED/],
  ] as const) {
    const client = await connect(t, (await agentBefore(t, ports)).url);
    assert.equal((await client.ended)[0], 1013);
    const [{ detail, ...error } = {}] = client.messages;
    assert.deepEqual(error, { kind: "error", id: null, code: "unavailable", reason: "no_member" });
    assert.match(String(detail), reason);
  }
});

test("H85: when its member fails, a client is closed, and comes back to another one", async (t) => {
  const members = await startMembers(t, 2, createFakeKvService());
  const ports = members.map(({ port }) => port);
  const agent = await agentBefore(t, ports);
  const first = await connect(t, agent.url);
  await first.watch({ id: "w" });
  const used = members.find(({ server }) => server.connections.counts().http.open > 0);
  const closing = used?.server.close();
  used?.server.connections.cut(100);
  assert.equal((await first.ended)[0], 1001);
  await closing;
  const second = await connect(t, agent.url);
  await second.watch({ id: "w" });
  agent.show(ports.map((port, place) => gossiped(place + 1, port, "dead")));
  assert.deepEqual(await second.ended, [1001, "the member behind this node is gone"]);
});

test("H85: an agent that stops closes with 1001, after the message that is on its way", async (t) => {
  const large = JSON.stringify("x".repeat(16 * 1_024 * 1_024));
  const port = await startPretender(t, (socket) => socket.send(large));
  const agent = await agentBefore(t, [port]);
  const client = new SocketClient(agent.url);
  t.after(() => client.socket.terminate());
  const [{ socket }] = (await once(client.socket, "upgrade")) as [IncomingMessage];
  await once(socket, "data");
  client.socket.pause();
  const closing = agent.close();
  client.socket.resume();
  assert.deepEqual(await client.ended, [1001, "the node is stopping"]);
  assert.equal(client.messages.length, 1);
  await closing;
});

test("H84: who reads slowly holds up the sender, in both directions", async (t) => {
  const piece = Buffer.alloc(64 * 1_024, "1");
  const limit = 64 * 1_024 * 1_024;
  let sent = 0;
  const flood = (socket: Pick<WebSocket, "send">): void => {
    if (sent > limit) return;
    socket.send(piece, { binary: false }, (error) => {
      if (error) return;
      sent += piece.length;
      flood(socket);
    });
  };
  const members: WebSocket[] = [];
  const port = await startPretender(t, (socket) => members.push(socket));
  const { url } = await agentBefore(t, [port]);
  const { socket: client } = await connect(t, url);
  const [member] = members as [WebSocket];
  for (const [sender, reader] of [
    [member, client],
    [client, member],
  ] as const) {
    sent = 0;
    reader.pause();
    flood(sender);
    await standstill(url, () => sent);
    assert.ok(sent < limit, `${sent} bytes`);
  }
});
