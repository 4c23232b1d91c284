import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type ServerHttp2Stream,
} from "node:http2";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { test } from "node:test";
import { CaucusError, Scheduler } from "@caucus/base";
import { eventually, steadyTime } from "@caucus/base/testing";
import type { KeyReading } from "@caucus/node";
import {
  createHttpServer,
  type GrpcConnections,
  type HttpServer,
  type HttpServerOptions,
} from "../src/index.ts";
import type { HttpAddress } from "../src/options.ts";
import { createFakeKvService, type FakeKvService } from "../testing/index.ts";
import { type Conversation, converse, say } from "./raw-client.ts";

interface Http2Side extends GrpcConnections {
  /** How many connections were injected. */
  readonly count: number;
}

/**
 * Works like the inside of grpc-js: an HTTP/2 server that never listens, but accepts injected
 * connections.
 */
function createHttp2Side(): Http2Side {
  const server = createHttp2Server();
  const connections = new Set<Duplex>();
  const sessions = new Set<{ close(): void }>();
  let count = 0;
  server.on("session", (session) => sessions.add(session));
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.respond({ ":status": 200 });
    stream.end("over http/2");
  });
  return {
    get count() {
      return count;
    },
    injectConnection(connection) {
      count += 1;
      connections.add(connection);
      server.emit("connection", connection);
    },
    async close() {
      for (const session of sessions) session.close();
      for (const connection of connections) connection.destroy();
    },
  };
}

interface Listening {
  readonly server: HttpServer;
  readonly address: HttpAddress;
  readonly grpc: Http2Side;
  readonly service: FakeKvService;
}

async function withServer(
  options: Partial<HttpServerOptions>,
  body: (listening: Listening) => Promise<void>,
): Promise<void> {
  using _time = steadyTime();
  const grpc = createHttp2Side();
  const service = createFakeKvService();
  const server = await createHttpServer({ service, grpc, closeGraceMs: 500, ...options });
  const address = await server.listen("127.0.0.1", 0);
  try {
    await body({ server, address, grpc, service });
  } finally {
    await server.close();
  }
}

const QUICK = { sniffTimeoutMs: 100, headersTimeoutMs: 200, requestTimeoutMs: 400 } as const;
const GET_HEALTH = "GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

const KEPT_ALIVE = GET_HEALTH.replace("Connection: close\r\n", "");

function askHttp2({ port }: HttpAddress): Promise<string> {
  return new Promise((resolve, reject) => {
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    session.on("error", reject);
    const stream = session.request({ ":path": "/" });
    let text = "";
    stream.setEncoding("utf8");
    stream.on("data", (chunk: string) => {
      text += chunk;
    });
    stream.on("end", () => {
      session.close();
      resolve(text);
    });
    stream.end();
  });
}

const NOTHING: KeyReading = { record: undefined, revision: 1 };

test("H2: HTTP/1.1 and HTTP/2 share one port", async () => {
  await withServer({}, async ({ address, grpc }) => {
    assert.equal(await askHttp2(address), "over http/2");
    assert.match(await say(address, [GET_HEALTH]), /^HTTP\/1\.1 200 [\s\S]*"status":"ok"/);
    assert.equal(await askHttp2(address), "over http/2");
    assert.equal(grpc.count, 2);
  });
});

test("H2: a request that arrives byte by byte is read whole, also one that begins like PRI", async () => {
  await withServer({}, async ({ address, grpc }) => {
    const body = '{"key":"a","value":"b"}';
    const post =
      "POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
      `Content-Length: ${body.length}\r\nConnection: close\r\n\r\n${body}`;
    assert.match(await say(address, [...post]), /^HTTP\/1\.1 200 [\s\S]*"success":true/);
    const propfind = await say(address, ["PR", GET_HEALTH.replace("GET", "OPFIND")]);
    assert.match(propfind, /^HTTP\/1\.1 40[45] /);
    assert.equal(grpc.count, 0);
  });
});

test("H2: several requests on one connection, pipelined, are answered in order", async () => {
  await withServer({}, async ({ address }) => {
    const keepAlive = GET_HEALTH.replace("Connection: close\r\n", "");
    const heard = await say(address, [keepAlive + keepAlive + GET_HEALTH]);
    assert.equal(heard.match(/HTTP\/1\.1 200/g)?.length, 3);
  });
});

test("H3: a silent connection is cut off", async () => {
  await withServer(QUICK, async ({ address }) => {
    assert.equal(await say(address, []), "");
  });
});

test("H3: a connection that stops inside the first bytes is cut off", async () => {
  await withServer(QUICK, async ({ address, grpc }) => {
    assert.equal(await say(address, ["P"]), "");
    assert.equal(await say(address, ["PR"]), "");
    assert.equal(grpc.count, 0);
  });
});

test("H3: a half-sent head is cut off with 408", async () => {
  await withServer(QUICK, async ({ address }) => {
    const heard = await say(address, ["GET /livez HTTP/1.1\r\nHost: localhost\r\n"]);
    assert.match(heard, /^HTTP\/1\.1 408 [\s\S]*"code":"request_timeout"/);
  });
});

test("H3: a half-sent body is cut off with 408", async () => {
  await withServer(QUICK, async ({ address, service }) => {
    const head =
      "POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
      "Content-Length: 100\r\n\r\n";
    assert.match(await say(address, [head, '{"key":']), /^HTTP\/1\.1 408 /);
    assert.equal(service.status().lastLogIndex, 1);
  });
});

test("H3: a connection on which nothing moves after a request is cut off", async () => {
  await withServer({ ...QUICK, connectionTimeoutMs: 100 }, async ({ address }) => {
    const heard = await say(address, [GET_HEALTH.replace("Connection: close\r\n", "")]);
    assert.match(heard, /^HTTP\/1\.1 200 /);
  });
});

test("H3: a connection that waits for its answer is not idle, but is so afterwards", async () => {
  await withServer({ ...QUICK, connectionTimeoutMs: 100 }, async ({ address, service }) => {
    const { write } = service;
    const idle = () => say(address, [GET_HEALTH.replace("Connection: close\r\n", "")]);
    // The answer comes only after a later connection has been closed as idle.
    service.write = (...asked) => idle().then(() => write.apply(service, asked));
    for (const path of ["/v1/kv/a?recurse", "/api/kv/a"]) {
      const heard = await say(address, [`DELETE ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`]);
      assert.match(heard, /^HTTP\/1\.1 [24]0\d /, path);
    }
  });
});

test("H3: without gRPC the deadlines hold as well", async (t) => {
  steadyTime(t);
  const service = createFakeKvService();
  const server = await createHttpServer({ service, ...QUICK });
  t.after(() => server.close());
  const address = await server.listen("127.0.0.1", 0);
  await say(address, []);
  assert.match(await say(address, ["GET / HTTP/1.1\r\n"]), /^HTTP\/1\.1 408 /);
  assert.match(await say(address, ["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]), /^HTTP\/1\.1 400 /);
});

test("garbage gets 400 and is closed, and the node keeps serving", async () => {
  await withServer({}, async ({ address }) => {
    for (const garbage of [
      "\u0000\u0001\u0002",
      "hello there\r\n\r\n",
      "\u0016\u0003\u0001",
      "{}",
    ]) {
      const heard = await say(address, [garbage]);
      assert.match(heard, /^HTTP\/1\.1 400 [\s\S]*problem\+json/, JSON.stringify(garbage));
    }
    // S0-19, S0-62: a query that is not URL-encoded makes the request invalid.
    for (const line of ["GET /set_kv?key=a b&value=c", "GET /set_kv?key=\u00e9&value=c"]) {
      const heard = await say(address, [`${line} HTTP/1.1\r\nHost: localhost\r\n\r\n`]);
      assert.match(heard, /^HTTP\/1\.1 400 [\s\S]*Invalid request[\s\S]*must be percent-encoded/);
    }
    assert.match(await say(address, [GET_HEALTH]), /^HTTP\/1\.1 200 /);
  });
});

test("a head over the limit gets 431", async () => {
  await withServer({}, async ({ address }) => {
    const heard = await say(address, [`GET /${"x".repeat(40_000)} HTTP/1.1\r\n`]);
    assert.match(heard, /^HTTP\/1\.1 431 [\s\S]*32768 bytes/);
  });
});

test("a key of 4,096 bytes, each as three characters, fits a real request line", async () => {
  await withServer({}, async ({ address }) => {
    const path = `/api/read/${"%2F".repeat(4096)}`;
    assert.match(await say(address, [GET_HEALTH.replace("/livez", path)]), /^HTTP\/1\.1 200 /);
  });
});

test("H35: when there are too many clients, the one that was idle for longest goes first", async () => {
  const read = KEPT_ALIVE.replace("/livez", "/api/read/a");
  await withServer({ connectionsMax: 2 }, async ({ address, server }) => {
    const clients = [await converse(address), await converse(address)];
    for (const { socket } of clients) {
      socket.write(read);
      await once(socket, "data");
    }
    const { reasons } = (await (await server.inject("/readyz")).json()) as { reasons: string[] };
    assert.match(reasons.join(), /^2 of 2 client connections are open.*connections_max$/);
    // Silent connections are not clients yet, so they take no client's place.
    const silent = [await converse(address), await converse(address), await converse(address)];
    const third = await eventually("a third client is served", async () => {
      const client = await converse(address);
      client.socket.write(read);
      const [answer] = (await once(client.socket, "data")) as [string];
      // Connections that were answered a moment ago are not idle yet.
      return answer.startsWith("HTTP/1.1 503 ") ? false : client;
    });
    assert.match(await (clients[0] as Conversation).closed, /^HTTP\/1\.1 200 /);
    assert.deepEqual([clients[1]?.socket.closed, third.socket.closed], [false, false]);
    for (const { socket } of [...silent, third]) socket.destroy();
  });
});

test("H35: a client in the middle of a request is not cut for another", async () => {
  let answer = (): void => {};
  const slow = {
    ...createFakeKvService(),
    get: () =>
      new Promise<KeyReading>((resolve) => {
        answer = () => resolve(NOTHING);
      }),
  };
  const read = GET_HEALTH.replace("/livez", "/api/read/a");
  await withServer({ connectionsMax: 1, service: slow }, async ({ address }) => {
    const busy = say(address, [read]);
    await eventually("others are refused", async () => {
      const refusal =
        /^HTTP\/1\.1 503 .*Retry-After: 1\r\n.*client connections are in use.*connections_max/s;
      assert.match(await say(address, [read]), refusal);
    });
    // Health checks must work even when all places for clients are taken.
    assert.match(await say(address, [GET_HEALTH]), /^HTTP\/1\.1 200 /);
    // So must heartbeats, which reach their route here. No other request may keep such a place.
    const kept = (line: string) => KEPT_ALIVE.replace("GET /livez", line);
    for (const line of [
      "PUT /v1/agent/check/pass/service:web?note=x",
      "POST /api/services/web/instances/1/heartbeat",
      "POST /api/leases/7/keep-alive",
    ]) {
      const said = await say(address, [kept(line)]);
      assert.match(said, /^HTTP\/1\.1 .*connection: close/is);
      assert.doesNotMatch(said, /connections are in use/);
    }
    const reused = await say(address, [KEPT_ALIVE + kept("GET /v1/kv/a?index=9")]);
    assert.match(reused, /^HTTP\/1\.1 200 .*HTTP\/1\.1 503 .*connections are in use/s);
    answer();
    assert.match(await busy, /^HTTP\/1\.1 200 /);
    assert.match(await say(address, [GET_HEALTH]), /^HTTP\/1\.1 200 /);
  });
});

test("a taken port is one sentence with the port and the option to change", async () => {
  await withServer({}, async ({ address }) => {
    const second = await createHttpServer({
      service: createFakeKvService(),
      listenOption: "--api-addr",
    });
    await assert.rejects(second.listen("127.0.0.1", address.port), (error: unknown) => {
      assert.ok(error instanceof CaucusError);
      assert.equal(error.code, "unavailable");
      assert.match(error.message, new RegExp(`127\\.0\\.0\\.1:${address.port}.*--api-addr`));
      assert.doesNotMatch(error.message, /\n/);
      return true;
    });
    await second.close();
  });
});

test("localhost gets one listener, with its sniffer", async () => {
  const grpc = createHttp2Side();
  const server = await createHttpServer({ service: createFakeKvService(), grpc });
  const address = await server.listen("localhost", 0);
  assert.equal(address.host, "127.0.0.1");
  assert.deepEqual(server.address, address);
  assert.equal(await askHttp2(address), "over http/2");
  await server.close();
  assert.equal(server.address, undefined);
});

test("H9: closing answers requests in progress while gRPC works, then closes gRPC", async () => {
  const order: string[] = [];
  const http2 = createHttp2Side();
  const grpc: GrpcConnections = {
    injectConnection: (socket) => http2.injectConnection(socket),
    close() {
      order.push("grpc");
      return http2.close();
    },
  };
  let answer = (): void => {};
  let tellAsked = (): void => {};
  const asked = new Promise<void>((resolve) => {
    tellAsked = resolve;
  });
  const slow = {
    ...createFakeKvService(),
    get: () =>
      new Promise<KeyReading>((resolve) => {
        answer = () => resolve(NOTHING);
        tellAsked();
      }),
  };
  const server = await createHttpServer({ service: slow, grpc, closeGraceMs: 5_000 });
  const address = await server.listen("127.0.0.1", 0);
  const undecided = await converse(address);
  const idle = await converse(address);
  idle.socket.write(KEPT_ALIVE);
  await once(idle.socket, "data");
  const http2Session = connectHttp2(`http://127.0.0.1:${address.port}`);
  await once(http2Session, "remoteSettings");
  const pending = say(address, [GET_HEALTH.replace("/livez", "/api/read/a")]);
  await asked;

  const sessionClosed = once(http2Session, "close");
  const closing = server.close().then(() => order.push("closed"));
  assert.equal(await undecided.closed, "");
  await idle.closed;
  assert.deepEqual(order, []);
  answer();
  assert.match(await pending, /^HTTP\/1\.1 200 /);
  await closing;
  assert.deepEqual(order, ["grpc", "closed"]);
  await sessionClosed;
});

test("H9: a busy connection is closed after its answer, not by the grace", async () => {
  let tellAsked: (answer: () => void) => void = () => {};
  const asked = new Promise<() => void>((resolve) => {
    tellAsked = resolve;
  });
  const slow = {
    ...createFakeKvService(),
    get: () => new Promise<KeyReading>((resolve) => tellAsked(() => resolve(NOTHING))),
  };
  const server = await createHttpServer({ service: slow, closeGraceMs: 60_000 });
  const address = await server.listen("127.0.0.1", 0);
  const { socket, closed } = await converse(address);
  socket.write(KEPT_ALIVE.replace("/livez", "/api/read/a"));
  const answer = await asked;
  const closing = server.close();
  answer();
  assert.match(await closed, /^HTTP\/1\.1 200 /);
  await closing;
});

test("H19: what still arrives on open connections while closing is answered, as the last", async () => {
  const server = await createHttpServer({ service: createFakeKvService() });
  const address = await server.listen("127.0.0.1", 0);
  const used = await converse(address);
  used.socket.write(KEPT_ALIVE);
  await once(used.socket, "data");
  const [unused, silent] = [await converse(address), await converse(address)];
  const closing = server.close();
  assert.equal(server.address, undefined);
  for (const { socket } of [used, unused]) socket.write(KEPT_ALIVE);
  assert.equal((await used.closed).match(/HTTP\/1\.1 200 /g)?.length, 2);
  assert.match(await unused.closed, /^HTTP\/1\.1 200 .*\r\nconnection: close\r\n/s);
  assert.equal(await silent.closed, "");
  await closing;
});

/** Connects anew for each request. Resolves with the error code of the first request that fails. */
async function askUntilFailure(address: HttpAddress): Promise<unknown> {
  for (;;) {
    const asking = request({ ...address, path: "/livez", agent: false }).end();
    try {
      const [answer] = (await once(asking, "response")) as [IncomingMessage];
      await once(answer.resume(), "end");
    } catch (error) {
      return (error as NodeJS.ErrnoException).code;
    }
  }
}

test("H19: who connects while the server closes is answered or refused, and never cut off", async (t) => {
  // The server listens for at most 100 ms more, in which it must accept all of these clients.
  steadyTime(t);
  const server = await createHttpServer({ service: createFakeKvService() });
  const address = await server.listen("127.0.0.1", 0);
  const clients = Array.from({ length: 16 }, () => askUntilFailure(address));
  await eventually("they ask", () => assert.ok(server.connections.counts().http.open > 0));
  await server.close();
  assert.deepEqual([...new Set(await Promise.all(clients))], ["ECONNREFUSED"]);
});

test("H9: what does not end within the grace is cut", async () => {
  const stuck = { ...createFakeKvService(), get: () => new Promise<never>(() => {}) };
  const server = await createHttpServer({ service: stuck, closeGraceMs: 50 });
  const address = await server.listen("127.0.0.1", 0);
  const half = await converse(address);
  half.socket.write("GET / HTTP/1.1\r\n");
  const pending = say(address, [GET_HEALTH.replace("/livez", "/api/consistent_read/a")]);
  assert.equal((await say(address, [GET_HEALTH])).slice(0, 12), "HTTP/1.1 200");
  await server.close();
  assert.equal(await half.closed, "");
  assert.equal(await pending, "");
  await server.close();
});

test("H52: a watch without room for its connection is told why, without an error status", async () => {
  await withServer({ connectionsMax: 1 }, async ({ address }) => {
    const watching = await fetch(`http://127.0.0.1:${address.port}/api/watch`);
    const get = (path: string): Promise<string> =>
      say(address, [GET_HEALTH.replace("/livez", path)]);
    const [list, ofPage, ...watches] = await Promise.all([
      get("/api/kv"),
      say(address, ["GET /api/watch HTTP/1.1\r\nOrigin: http://page.test\r\n\r\n"]),
      get("/api/watch?prefix=a"),
      get("/api/registry/watch"),
    ]);
    for (const watch of watches)
      assert.match(watch, /^HTTP\/1\.1 200 .*retry: 5000\nevent: unavailable\n.*connections_max/s);
    assert.equal(ofPage, "");
    assert.match(list, /^HTTP\/1\.1 503 /);
    await watching.body?.cancel();
  });
});

test("H94: a client that goes before its request is served leaves nothing open", async () => {
  const slices = new Scheduler({ monotonicMs: () => performance.now(), defer: setImmediate });
  await withServer({ slices }, async ({ address, server, service }) => {
    const waiting: (() => void)[] = [];
    let watches = 0;
    slices.runFor = (_owner, of, work) => (of === "arriving" ? void waiting.push(work) : work());
    service.get = () => new Promise((resolve) => waiting.push(() => resolve(NOTHING)));
    service.watch = () => ({
      position: watches++,
      resume() {},
      mark() {},
      awaitsDeletion: () => false,
      close: () => watches--,
    });
    // The long poll gets as far as its first read.
    for (const [path, steps] of [
      ["/api/watch", 0],
      ["/api/kv/a?wait=60s", 1],
    ] as const) {
      const socket = connect(address.port, address.host);
      socket.write(KEPT_ALIVE.replace("/livez", path));
      const next = (): Promise<() => void> =>
        eventually("the next step", () => waiting.shift() ?? false);
      if (steps === 1) (await next())();
      const step = await next();
      socket.destroy();
      await eventually("it has closed", () => server.connections.counts().http.open === 0);
      step();
      await new Promise(setImmediate);
      assert.equal(watches, 0, path);
    }
  });
});
