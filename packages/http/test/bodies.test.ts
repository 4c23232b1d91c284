/** Limits on request bodies: memory, depth and number of values, for each route and in total. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, Socket } from "node:net";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { MemoryBudget } from "@caucus/server";
import { limitBodies } from "@caucus/server/http";
import { fastify } from "fastify";
import { createHttpServer, type HttpServer } from "../src/index.ts";
import type { HttpAddress } from "../src/options.ts";
import { createFakeKvService } from "../testing/index.ts";
import { createApi } from "./api.ts";
import { addContexts } from "./bare-contexts.ts";
import { type Conversation, converse } from "./raw-client.ts";

const LIMIT = 64 * 1024;

/** Runs a server with memory for four of the largest bodies, of which one client may use two. */
async function withServer(
  body: (address: HttpAddress, server: HttpServer) => Promise<void>,
  service = createFakeKvService(),
  timeouts = {},
): Promise<void> {
  const options = { service, bodyLimitBytes: LIMIT, closeGraceMs: 100, ...timeouts };
  const server = await createHttpServer(options);
  try {
    await body(await server.listen("127.0.0.1", 0), server);
  } finally {
    await server.close();
  }
}

function headOf(length: string): string {
  return `POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n${length}\r\n\r\n`;
}

/** Sends a request whose body never arrives. */
async function hold(address: HttpAddress, bytes: number): Promise<Conversation> {
  const conversation = await converse(address);
  conversation.socket.write(headOf(`Content-Length: ${bytes}`));
  return conversation;
}

async function write(address: HttpAddress, bytes: number, query = ""): Promise<Response> {
  const value = "v".repeat(bytes - '{"key":"a","value":""}'.length);
  return fetch(`http://127.0.0.1:${address.port}/api/write${query}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ key: "a", value }),
  });
}

async function heldBytes(server: HttpServer): Promise<number> {
  const { body } = await server.inject({ url: "/metrics/prometheus" });
  return Number(/^caucus_http_body_bytes (\d+)$/m.exec(body)?.[1]);
}

test("H31: unfinished bodies of one client leave room for others and for small ones, and give it back", async () => {
  await withServer(async (address, server) => {
    const held = [await hold(address, LIMIT), await hold(address, LIMIT)];
    await eventually("both are counted", async () => {
      assert.equal(await heldBytes(server), 2 * LIMIT);
    });
    const patient = write(address, LIMIT);
    const value = JSON.stringify({ key: "b", value: "v".repeat(50_000) });
    const chunked = fetch(`http://127.0.0.1:${address.port}/api/write`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: new Blob([value]).stream(),
      duplex: "half",
    });
    await eventually("both wait", async () =>
      assert.match((await server.inject("/metrics/prometheus")).body, /memory_waiting 2$/m),
    );
    const refused = await write(address, LIMIT, "?timeout_ms=20");
    assert.equal(refused.status, 503);
    assert.equal(refused.headers.get("retry-after"), "1");
    const { code, detail, outcome } = (await refused.json()) as Record<string, unknown>;
    assert.deepEqual([code, outcome], ["overloaded", "not_applied"]);
    assert.match(String(detail), /large requests can use at most 131072 bytes per client/);
    assert.equal((await write(address, 32 * 1024)).status, 200);
    for (const { socket } of held) socket.destroy();
    assert.deepEqual([(await patient).status, (await chunked).status], [200, 200]);
    await eventually("the room is back", async () => assert.equal(await heldBytes(server), 0));
    assert.equal((await write(address, LIMIT)).status, 200);
    const { body } = await server.inject({ url: "/metrics/prometheus" });
    assert.match(body, /^caucus_http_bodies_refused_total 1$/m);
  });
});

test("H31: a body that waits for memory stays in the system's buffers", async (t) => {
  const accepted = t.mock.method(Socket.prototype, "setTimeout");
  await withServer(async (address, server) => {
    const held = [await hold(address, LIMIT), await hold(address, LIMIT)];
    await eventually("both are counted", async () => (await heldBytes(server)) === 2 * LIMIT);
    const { socket } = await hold(address, LIMIT);
    await eventually("the third waits", async () =>
      /memory_waiting 1$/m.test((await server.inject("/metrics/prometheus")).body),
    );
    const answered = once(socket, "data");
    const value = "v".repeat(LIMIT - '{"key":"a","value":""}'.length);
    await new Promise((sent) => socket.write(JSON.stringify({ key: "a", value }), sent));
    // The server has polled its sockets by the time that it answers this.
    assert.equal((await write(address, 100)).status, 200);
    const sockets = accepted.mock.calls.map((call) => call.this as Socket);
    const { bytesRead } =
      sockets.find((one) => one.remotePort === socket.localPort) ?? assert.fail();
    assert.equal(bytesRead, headOf(`Content-Length: ${LIMIT}`).length);
    for (const each of held) each.socket.destroy();
    assert.match(String(await answered), /^HTTP.1.1 200/);
    socket.destroy();
  });
});

test("H31: a body that is late after its wait for memory is refused as overloaded", async () => {
  const late = async (address: HttpAddress, server: HttpServer): Promise<void> => {
    const held = [await hold(address, LIMIT), await hold(address, LIMIT)];
    await eventually("both are counted", async () => (await heldBytes(server)) === 2 * LIMIT);
    const { socket } = await hold(address, LIMIT);
    await eventually("the third waits", async () =>
      /memory_waiting 1$/m.test((await server.inject("/metrics/prometheus")).body),
    );
    const [waited, other] = [once(socket, "data"), once(held[1]?.socket as Socket, "data")];
    held[0]?.socket.destroy();
    assert.match(
      String(await waited),
      /^HTTP.1.1 503 .*after a wait for this node.*"not_applied"/s,
    );
    assert.match(String(await other), /^HTTP.1.1 408 /);
  };
  await withServer(late, undefined, { headersTimeoutMs: 200, requestTimeoutMs: 2_000 });
});

test("H31: a body of unknown length takes room as it arrives", async () => {
  await withServer(async (address, server) => {
    const { socket } = await converse(address);
    const piece = "x".repeat(40 * 1024);
    socket.write(`${headOf("Transfer-Encoding: chunked")}a000\r\n"${piece.slice(1)}\r\n`);
    await eventually("it is counted", async () => assert.ok((await heldBytes(server)) >= 40_960));
    socket.destroy();
    await eventually("the room is back", async () => assert.equal(await heldBytes(server), 0));
  });
});

test("H31: a large write holds its room until it is answered", async () => {
  const service = createFakeKvService();
  let answer: (() => void) | undefined;
  const slow = {
    ...service,
    write: async (...request: Parameters<typeof service.write>) => {
      await new Promise<void>((resolve) => {
        answer = resolve;
      });
      return service.write(...request);
    },
  };
  await withServer(async (address, server) => {
    const written = write(address, LIMIT);
    await eventually("it is being written", async () => assert.ok(answer));
    assert.equal(await heldBytes(server), LIMIT);
    answer?.();
    assert.equal((await written).status, 200);
    await eventually("the room is back", async () => assert.equal(await heldBytes(server), 0));
  }, slow);
});

test("H31: a large request that is pipelined, by a client that leaves before its turn, holds no room", async () => {
  const service = createFakeKvService();
  let isReading = false;
  service.get = () => {
    isReading = true;
    return new Promise(() => {});
  };
  await withServer(async (address, server) => {
    const { closed, socket } = await converse(address);
    socket.write("GET /api/read/a HTTP/1.1\r\nHost: localhost\r\n\r\n");
    socket.write(headOf(`Content-Length: ${LIMIT}`));
    await eventually("the first has its turn", async () => assert.ok(isReading));
    socket.destroy();
    await closed;
    assert.equal(await heldBytes(server), 0);
  }, service);
});

test("H31: a client that has gone before its turn came takes no room", async () => {
  const room = new MemoryBudget({
    of: "large requests",
    max: LIMIT,
    clientMax: LIMIT,
    logger: silentLogger,
    nowMs: () => 0,
  });
  const app = fastify({ bodyLimit: LIMIT });
  addContexts(app, room);
  // Make the request wait, as it would while other requests are served.
  app.addHook("onRequest", async (_request, reply) => {
    await once(reply.raw, "close");
  });
  limitBodies(app);
  app.post("/api/write", async () => ({}));
  const judged = new Promise<void>((resolve) => {
    app.addHook("preParsing", async () => resolve());
    app.addHook("onError", async () => resolve());
  });
  await app.listen({ host: "127.0.0.1", port: 0 });
  try {
    const { port } = app.server.address() as AddressInfo;
    const { socket } = await hold({ host: "127.0.0.1", port }, LIMIT);
    await once(app.server, "request");
    socket.destroy();
    await judged;
    assert.equal(room.bytes, 0);
  } finally {
    await app.close();
  }
});

const VALUES = ["/api/write", "/set", "/getset", "/batch_write", "/txn", "/write"];
const OTHERS = ["/api/delete", "/api/read", "/api/change-membership", "/delete", "/join", "/read"];

test("H33: only routes that take values take more than 32 KiB", async () => {
  const api = await createApi();
  for (const url of [...VALUES, ...OTHERS]) {
    const reply = await api.post(url, `"${"x".repeat(32 * 1024)}"`);
    const isRefused = OTHERS.includes(url);
    assert.equal(reply.status, isRefused ? 413 : 400, url);
    assert.equal(/at most 32768 bytes/.test(reply.text), isRefused, url);
  }
});

test("H32: no route parses megabytes of brackets or values, and no answer repeats them", async () => {
  const api = await createApi();
  for (const url of VALUES) {
    for (const [body, says] of [
      ["[".repeat(1024 * 1024), /nested deeper than 32 levels/],
      [`[${"{},".repeat(256 * 1024)}{}]`, /more than 10000 values/],
      [`{"${"k".repeat(1024 * 1024)}":1}`, /./],
      [JSON.stringify({ key: "a", value: "v", encoding: "x".repeat(1024 * 1024) }), /./],
    ] as const) {
      const reply = await api.post(url, body);
      assert.equal(reply.status, 400, url);
      assert.match(reply.text, says, url);
      assert.ok(reply.text.length < 1_000, `${url} answers ${reply.text.length} characters`);
    }
  }
});

test("H5: base64 of several megabytes is refused by its length", async () => {
  const api = await createApi();
  const value = "A".repeat(8_000_000);
  const reply = await api.post("/api/write", { key: "a", value, encoding: "base64" });
  assert.equal(reply.status, 400);
  assert.match(reply.text, /value must have at most 1572864 bytes, not 6000000/);
});
