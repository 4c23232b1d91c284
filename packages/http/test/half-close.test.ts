/** H39: clients that close their sending side after the request, and clients that have gone. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ConnectionOptions } from "node:tls";
import { eventually } from "@caucus/base/testing";
import { createHttpServer } from "../src/index.ts";
import type { HttpAddress } from "../src/options.ts";
import { createFakeKvService } from "../testing/index.ts";
import { gossiped, startAgent } from "./agent.ts";
import { converse } from "./raw-client.ts";
import { root, type SecuredApi, serveSecured } from "./secured-api.ts";

interface Way {
  readonly address: HttpAddress;
  readonly tls?: ConnectionOptions;
}

function requestOf(line: string, body = ""): string {
  const head = `Host: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
  return `${line} HTTP/1.1\r\n${head}\r\n\r\n${body}`;
}

async function sendAndEnd({ address, tls }: Way, text: string): Promise<string> {
  const { closed, socket } = await converse(address, tls);
  socket.end(text);
  return closed;
}

/** One node in mixed mode, reached in every way. */
async function serve(t: TestContext): Promise<{ api: SecuredApi; ways: readonly Way[] }> {
  const api = await serveSecured(t, { closeGraceMs: 100 }, "mixed");
  const { address } = api.server;
  assert.ok(address !== undefined);
  const agent = await startAgent([gossiped(1, address.port)]);
  t.after(() => agent.close());
  const ofAgent = { host: "127.0.0.1", port: Number(new URL(agent.url).port) };
  return { api, ways: [{ address }, { address, tls: root }, { address: ofAgent }] };
}

test("H39: each request gets its answer, plain, over TLS and through an agent", async (t) => {
  const { api, ways } = await serve(t);
  const large = "x".repeat(1 << 20);
  api.service.putBytes(Buffer.from("large"), Buffer.from(large));
  for (const way of ways) {
    for (let count = 0; count < 20; count++) {
      const request =
        count % 2 === 0 ? requestOf("PUT /api/kv/k", "v") : requestOf("GET /api/kv/k");
      assert.match(await sendAndEnd(way, request), /^HTTP\/1.1 200 /);
    }
    assert.ok((await sendAndEnd(way, requestOf("GET /api/kv/large"))).endsWith(`\n${large}`));
    const pipelined = await sendAndEnd(way, requestOf("GET /api/kv/k").repeat(30));
    assert.equal(pipelined.match(/HTTP\/1.1 200 /g)?.length, 30);
    assert.match(await sendAndEnd(way, requestOf("GET /api/watch")), /^HTTP\/1.1 200 /);
  }
});

test("H39: so does a health check on its own port", async (t) => {
  const healthAddress = { host: "127.0.0.1", port: 0 };
  const server = await createHttpServer({ service: createFakeKvService(), healthAddress });
  t.after(() => server.close());
  await server.listen("127.0.0.1", 0);
  const address = server.healthAddress;
  assert.ok(address !== undefined);
  for (let count = 0; count < 20; count++) {
    const path = count % 2 === 0 ? "/readyz" : "/metrics/prometheus";
    assert.match(await sendAndEnd({ address }, `GET ${path} HTTP/1.0\r\n\r\n`), /^HTTP\/1.1 200 /);
  }
});

test("H39: a wait goes on for a client that listens, and ends for one that has gone", async (t) => {
  const { api, ways } = await serve(t);
  const waiters = async (): Promise<unknown> =>
    (await api.json(root, "GET /api/locks/l"))["waiters"];
  const watches = (count: number): Promise<unknown> =>
    eventually(`${count} watches`, () => api.data.watches.counts().open === count);
  for (const id of ["1", "2", "3", "4"])
    await api.json(root, "POST /api/leases", { id, ttl_ms: 60_000 });
  await api.json(root, "POST /api/locks/l", { lease: "4" });
  const poll = requestOf("GET /api/kv/k?wait=60s");
  const queue = (place: number): string =>
    requestOf("POST /api/locks/l?wait=60s", `{"lease":"${place + 1}"}`);
  const all = (textOf: (place: number) => string) =>
    Promise.all(
      ways.map(async ({ address, tls }, place) => {
        const conversation = await converse(address, tls);
        conversation.socket.write(textOf(place));
        return conversation;
      }),
    );

  const leaving = [
    await all(() => poll),
    await all(() => requestOf("GET /api/watch")),
    await all(queue),
  ];
  await eventually("all wait", async () => (await waiters()) === 3);
  await watches(7);
  for (const { socket } of leaving.flat()) socket.destroy();
  await eventually("the queue is empty", async () => (await waiters()) === 0);
  await watches(0);

  const listening = await all(() => poll);
  for (const { socket } of listening) socket.end();
  const waiter = sendAndEnd(ways[0] as Way, queue(0));
  await watches(4);
  await eventually("the node has made sure", () =>
    listening.every(({ socket }) => socket.bytesRead > 0),
  );
  await api.json(root, "PUT /api/kv/k", 42);
  for (const { closed } of listening) assert.match(await closed, /^HTTP\/1.1 200 OK\r\n.*\r\n42$/s);
  await api.json(root, "DELETE /api/leases/4");
  assert.match(await waiter, /^HTTP\/1.1 200 OK\r\n.*"lease":"1"/s);
});
