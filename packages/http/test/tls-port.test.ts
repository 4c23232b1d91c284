/** TLS on the one port: H120 and H121 of docs/spec/http.md. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import type { TLSSocket } from "node:tls";
import { eventually, steadyTime } from "@caucus/base/testing";
import { MemoryKeyValues } from "@caucus/node/testing";
import { createSecret, NodeSecurity, rootCredentials, type SecurityMode } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { createHttpServer, type HttpServerOptions } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";
import { converse, say } from "./raw-client.ts";

const ring = [createSecret()] as const;
const root = await rootCredentials(ring);
const READ = "GET /api/read/a HTTP/1.1\r\nHost: localhost\r\n\r\n";
const LAST = "GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

async function serve(
  t: TestContext,
  options: Partial<HttpServerOptions> = {},
  mode: SecurityMode = "required",
) {
  steadyTime(t);
  const security = await NodeSecurity.create({ ring, mode });
  const data = new MemoryKeyValues();
  const server = await createHttpServer({
    service: createFakeKvService({ data }),
    access: data.access,
    security,
    ...options,
  });
  t.after(() => server.close());
  const address = await server.listen("127.0.0.1", 0);
  const get = async (path: string): Promise<string> =>
    (await requestHttps(`https://127.0.0.1:${address.port}${path}`, root)).text;
  return { address, get, security, server };
}

test("H120, S3-70: a plain request is told to use https, and a broken handshake is counted", async (t) => {
  const { address, get, security } = await serve(t);
  assert.match(await say(address, [READ]), /^HTTP\/1.1 400 .*use https:\/\//s);
  await say(address, ["\x16 is not a handshake"]);
  const metrics = await get("/metrics/prometheus");
  assert.match(metrics, /^caucus_tls_plaintext_refused_total 1$/m);
  assert.match(metrics, /^caucus_tls_handshake_failures_total{reason="protocol"} 1$/m);
  assert.match(metrics, /^caucus_insecure 0$/m);
  assert.equal(await get("/api/ca"), security.authorities);
});

test("H120: a client that offers both protocols gets HTTP/1.1, and gRPC gets HTTP/2", async (t) => {
  const { address } = await serve(t, {
    grpc: { injectConnection: (socket) => void socket.resume().end("gRPC"), close: async () => {} },
  });
  const { closed, socket } = await converse(address, {
    ...root,
    ALPNProtocols: ["h2", "http/1.1"],
  });
  assert.equal((socket as TLSSocket).alpnProtocol, "http/1.1");
  socket.write(LAST);
  assert.match(await closed, /^HTTP\/1.1 200 /);
  assert.equal(await say(address, ["PRI *"], { ...root, ALPNProtocols: ["h2"] }), "gRPC");
  assert.match(await say(address, ["\x16 TLS within TLS"], root), /^HTTP\/1.1 400 /);
});

test("H120: mixed mode serves both and says so, until security is required", async (t) => {
  const { address, get, security } = await serve(t, {}, "mixed");
  const { closed, socket } = await converse(address);
  socket.write(READ);
  await once(socket, "data");
  assert.match(await get("/readyz"), /mixed mode/);
  assert.match(
    await get("/metrics/prometheus"),
    /^caucus_insecure 1$.*^caucus_tls_plaintext_connections 1$/ms,
  );
  security.require();
  assert.match(await closed, /^HTTP\/1.1 200 /);
  assert.match(await say(address, [READ]), /use https/);
});

test("H121: silence and half a head are cut off, and pipelined requests are all answered", async (t) => {
  const { address, server } = await serve(t, { sniffTimeoutMs: 500, headersTimeoutMs: 300 });
  const [silent, half] = await Promise.all([say(address, [], root), say(address, ["GET /"], root)]);
  assert.equal(silent, "");
  assert.match(half, /^HTTP\/1.1 408 /);
  await eventually("no place is taken", () =>
    Object.values(server.connections.counts()).every(({ open }) => open === 0),
  );
  const answers = await say((await serve(t)).address, [READ.repeat(500) + LAST], root);
  assert.equal(answers.match(/HTTP\/1.1 200 /g)?.length, 501);
});

test("H121: a client takes one place; without one it gets 503, but a health check is served", async (t) => {
  const service = { ...createFakeKvService(), get: () => new Promise<never>(() => {}) };
  const { address, server } = await serve(t, { service, connectionsMax: 1, closeGraceMs: 100 });
  (await converse(address, root)).socket.write(READ);
  await eventually("it is a client", () => server.connections.counts().http.open === 1);
  assert.equal(server.connections.counts().undecided.open, 0);
  const { socket } = await converse(address, root);
  socket.write(READ);
  assert.match(String(await once(socket, "data")), /^HTTP\/1.1 503 /);
  assert.match(await say(address, [LAST], root), /^HTTP\/1.1 200 /);
});

test("H121: a stopping server answers what still arrives, and ends unfinished handshakes", async (t) => {
  const { address, security, server } = await serve(t);
  const [unfinished, client] = [await converse(address), await converse(address, root)];
  unfinished.socket.write("\x16");
  const closing = server.close();
  client.socket.write(READ);
  assert.match(await client.closed, /^HTTP\/1.1 200 .*\r\nconnection: close\r\n/s);
  await Promise.all([closing, unfinished.closed]);
  assert.deepEqual(security.counts().handshakeFailures, { timeout: 0, protocol: 0, closed: 1 });
});

test("H121: a handshake behind another request is answered, and does not keep its place", async (t) => {
  const { address, server } = await serve(
    t,
    { headersTimeoutMs: 300, connectionTimeoutMs: 300 },
    "mixed",
  );
  const upgrade =
    "GET /api/socket HTTP/1.1\r\nHost: localhost\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n";
  for (const tls of [root, undefined]) {
    const answers = await say(address, [READ + upgrade], tls);
    assert.equal(answers.match(/HTTP\/1.1 \d{3} /g)?.length, 2, answers);
  }
  await eventually("no place is taken", () => server.connections.counts().http.open === 0);
});
