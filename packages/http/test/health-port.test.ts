import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@caucus/base";
import { createHttpServer, type HttpServer } from "../src/index.ts";
import type { HttpAddress } from "../src/options.ts";
import { createFakeKvService } from "../testing/index.ts";
import { converse, say } from "./raw-client.ts";

const HERE: HttpAddress = { host: "127.0.0.1", port: 0 };

function get(path: string, headers = "Connection: close\r\n"): string[] {
  return [`GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`];
}

function healthAddressOf({ healthAddress }: HttpServer): HttpAddress {
  assert.ok(healthAddress !== undefined);
  return healthAddress;
}

test("H38: a second port serves health checks and metrics, and nothing else", async () => {
  const service = createFakeKvService();
  const server = await createHttpServer({ service, healthAddress: HERE });
  const address = await server.listen(HERE.host, HERE.port);
  const health = healthAddressOf(server);
  for (const path of [
    "/livez",
    "/healthz",
    "/readyz",
    "/leader",
    "/health",
    "/metrics?format=prometheus",
  ]) {
    assert.match(await say(health, get(path)), /^HTTP\/1\.1 200 /, path);
  }
  const upgrade =
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";
  for (const request of [get("/api/read/a"), get("/"), get("/api/cluster/events", upgrade)]) {
    const { closed, socket } = await converse(health);
    socket.end(request.join());
    assert.match(await closed, /^HTTP\/1\.1 404 .*only health checks and metrics/s, request.join());
  }
  assert.match(await say(address, get("/api/read/a")), /^HTTP\/1\.1 200 /);
  const idle = await converse(health);
  await server.close();
  await idle.closed;
  assert.equal(server.healthAddress, undefined);
});

test("H38: a health check there is answered at once, whoever waits on the main port", async () => {
  const turns: (() => void)[] = [];
  const slices = new Scheduler({ monotonicMs: () => 0, defer: (turn) => turns.push(turn) });
  const service = createFakeKvService();
  const server = await createHttpServer({ service, slices, healthAddress: HERE, closeGraceMs: 1 });
  const address = await server.listen(HERE.host, HERE.port);
  slices.connectionCame();
  const waiting = await converse(address);
  waiting.socket.write(get("/api/read/a").join());
  // No turn has begun so far.
  assert.match(await say(healthAddressOf(server), get("/livez")), /^HTTP\/1\.1 200 /);
  await server.close();
  assert.equal(await waiting.closed, "");
});

test("H38: beyond 32 connections, the one that has been silent longest is closed", async () => {
  const service = createFakeKvService();
  const server = await createHttpServer({ service, healthAddress: HERE });
  await server.listen(HERE.host, HERE.port);
  const first = await converse(healthAddressOf(server));
  const others = await Promise.all(
    Array.from({ length: 32 }, () => converse(healthAddressOf(server))),
  );
  assert.equal(await first.closed, "");
  assert.deepEqual(server.connections.counts().health, {
    ...{ open: 32, max: 32 },
    ...{ evicted: 1, refused: 0 },
  });
  for (const { socket } of others) socket.destroy();
  await server.close();
});

test("H38: if the second port is taken, the error names its option, and neither port is open", async () => {
  const service = createFakeKvService();
  const first = await createHttpServer({ service });
  const taken = await first.listen(HERE.host, HERE.port);
  const second = await createHttpServer({ service, healthAddress: taken });
  await assert.rejects(second.listen(HERE.host, HERE.port), /in use by .*--health-addr/);
  assert.deepEqual([second.address, second.healthAddress], [undefined, undefined]);
  await second.close();
  await first.close();
});
