/** Which cluster the requests to a node without Raft reach. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";
import { agentBefore, gossiped, type Member, startMembers, startPretender } from "./agent.ts";
import { SocketClient } from "./socket-client.ts";

const [OWN, OTHER] = ["c".repeat(32), "d".repeat(32)];

test("H80: requests and WebSockets reach only the cluster of the seeds, and end when that changes", async (t) => {
  const [member] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const other = await startPretender(t, (_request, response) => response.end("other"));
  const agent = await agentBefore(t, []);
  const nodes = [gossiped(1, member.port), { ...gossiped(2, other), cluster: OTHER }];
  agent.show(nodes.slice(0, 1), { kind: "unknown", reason: "no seed has shown it" });
  const write = (): Promise<Response> =>
    fetch(`${agent.url}/api/kv/a`, { method: "PUT", body: "1" });
  await eventually("the reason", async () => {
    const refused = await write();
    return refused.status === 503 && /no seed has shown it/.test(await refused.text());
  });
  assert.equal((await fetch(`${agent.url}/readyz`)).status, 200);
  assert.equal((await new SocketClient(agent.url).ended)[0], 1013);

  agent.show(nodes, { kind: "shown", cluster: OWN });
  await eventually("the member", async () => (await write()).headers.get("caucus-cluster") === OWN);
  const socket = new SocketClient(agent.url);
  await socket.opened;
  agent.show(nodes, { kind: "shown", cluster: OTHER });
  assert.equal((await socket.ended)[0], 1001);
  assert.equal(await (await write()).text(), "other");
});

test("H80: a node of another cluster at a member's address is passed over", async (t) => {
  const stranger = await startPretender(t, (request, response) => {
    request.resume();
    response.writeHead(409, { "caucus-cluster": OTHER }).end();
  });
  const [member] = (await startMembers(t, 1, createFakeKvService())) as [Member];
  const reading = await agentBefore(t, [stranger, member.port]);
  assert.equal((await fetch(`${reading.url}/api/cluster`)).status, 200);
  const { url } = await agentBefore(t, [stranger, member.port]);
  // The agent does not keep a body of this size, so it can send it only once.
  const refused = await fetch(`${url}/api/kv/a`, { method: "PUT", body: "1".repeat(40_000) });
  assert.equal(refused.status, 503);
  assert.match(await refused.text(), /a node of cluster d+ has its address.*not_applied/);
  assert.equal((await fetch(`${url}/api/kv/a`, { method: "PUT", body: "1" })).status, 200);
  const small = await agentBefore(t, [stranger, member.port]);
  assert.equal((await fetch(`${small.url}/api/kv/a`, { method: "PUT", body: "1" })).status, 200);
});

test("H85: no WebSocket is joined with a node at a member's address that has no cluster yet", async (t) => {
  const service = Object.defineProperty(createFakeKvService(), "cluster", { value: undefined });
  const server = await createHttpServer({ service, closeGraceMs: 100 });
  t.after(() => server.close());
  const { url } = await agentBefore(t, [(await server.listen("127.0.0.1", 0)).port]);
  await assert.rejects(new SocketClient(url).opened, /503/);
});
