import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import {
  type AddressInfo,
  createServer as createTcpServer,
  type Server,
  type Socket,
} from "node:net";
import { type TestContext, test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import type { Check } from "@caucus/kv";
import { addressRule } from "../src/core/address-rule.ts";
import { newCheck } from "../src/index.ts";
import type { AuthorityPaths } from "../src/probes/authorities.ts";
import { Dialer } from "../src/probes/dialer.ts";
import { createProbe, type ProbeLimits } from "../src/probes/probe.ts";

function probeOf({
  networks = ["127.0.0.1"],
  paths = {},
  limits,
}: {
  networks?: string[];
  paths?: AuthorityPaths;
  limits?: ProbeLimits;
} = {}) {
  return createProbe(new Dialer(addressRule(networks, false), paths), limits);
}

const usual = probeOf();

async function run(
  type: Check["type"],
  target: string,
  more: Partial<Check> = {},
  probe = usual,
): Promise<string> {
  const { output, status } = await probe(newCheck({ id: "c", type, target, ...more }));
  return `${status} ${output}`;
}

async function serve(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("an HTTP check sends what it was told, follows no redirect unless told, and reads only the beginning", async (t) => {
  const server = createServer(async (request, answer) => {
    const { headers, method, url = "" } = request;
    if (url === "/silent") return;
    if (url === "/endless") return void answer.write("x".repeat(5_000));
    const body = (await request.toArray()).join("");
    answer
      .writeHead(Number(url.slice(1)), { location: "/200" })
      .end(`${method} ${headers.host} ${body}`);
  });
  const url = `http://${await serve(t, server)}`;
  const asked = { method: "POST", body: "é", headers: [["Host", "web"]] } as const;
  assert.equal(await run("http", `${url}/200`, asked), "passing HTTP 200 OK: POST web é");
  assert.match(await run("http", `${url}/429`), /^warning/);
  assert.match(await run("http", `${url}/302`), /^critical HTTP 302/);
  assert.equal(
    await run("http", `${url}/silent`, { timeoutMs: 50 }),
    "critical no answer within 50 ms",
  );
  assert.match(await run("http", `${url}/endless`), /^passing HTTP 200 OK: x{1024}$/);
  assert.match(await run("http", url.replace("http", "https")), /^critical/);
  assert.match(await run("http", "http://[bad"), /^critical Invalid URL/);
});

test("a TCP check passes if it connects, and a gRPC check only for SERVING", async (t) => {
  const server = createHttp2Server().on("stream", async (stream: ServerHttp2Stream) => {
    const service = Buffer.concat(await stream.toArray()).toString("utf8", 7);
    const code = service === "unknown" ? "5" : "0";
    stream.respond({ ":status": 200 }, { waitForTrailers: true });
    stream
      .on("error", () => {})
      .on("wantTrailers", () => stream.sendTrailers({ "grpc-status": code }));
    if (service === "long") stream.end(Buffer.of(0, 0, 0, 4, 1));
    else stream.end(Buffer.of(0, 0, 0, 0, 2, 8, service === "" ? 1 : 2));
  });
  const target = await serve(t, server);
  assert.equal(await run("grpc", target), "passing gRPC health: SERVING");
  assert.equal(await run("grpc", `${target}/a.B`), "critical gRPC health: NOT_SERVING");
  assert.equal(await run("grpc", `${target}/unknown`), "critical gRPC status 5");
  assert.match(await run("grpc", `${target}/long`), /^critical .*more than 1024 bytes$/);
  assert.match(await run("tcp", target), /^passing/);
  assert.match(await run("grpc", await serve(t, createServer())), /^critical/);
  await new Promise((resolve) => server.close(resolve));
  assert.match(await run("tcp", target), /^critical .*ECONNREFUSED/);
});

/** A server that does `act` once it has a request. `open` has its connections. */
async function serveRaw(t: TestContext, act: (socket: Socket) => void) {
  const open = new Set<Socket>();
  const server = createTcpServer((socket) => {
    open.add(socket);
    socket.on("error", () => {}).on("close", () => open.delete(socket));
    socket.once("data", () => act(socket));
  });
  t.after(() => {
    for (const socket of open) socket.destroy();
  });
  return { at: await serve(t, server), open };
}

function flood(socket: Socket, piece: Buffer | string): void {
  const bytes = Buffer.concat(Array(1_000).fill(Buffer.from(piece)));
  const more = () => socket.write(bytes, (error) => error || setImmediate(more));
  more();
}

test("the status decides, and a flaw in the rest of the answer goes into the output", async (t) => {
  const OK = "HTTP/1.1 200 OK\r\n";
  for (const [answer, expected] of [
    ["HTTP/1.1 200 OK\nConnection: close\n\nsynced\n", /^passing HTTP 200 OK.*synced/],
    ["HTTP/1.1 503 No\n\n", /^critical HTTP 503 No/],
    [`${OK}Content-Length: 9\r\n\r\nab`, /^passing HTTP 200 OK \(the body is incomplete\): ab$/],
    [`${OK}Content-Length: 1\r\n\r\nabc`, /^passing/],
    [`${OK}Content-Length: x\r\n\r\n`, /^passing HTTP 200 OK \(Parse Error/],
    [`${OK}Transfer-Encoding: chunked\r\n\r\nzz`, /^passing HTTP 200 OK \(/],
    [`${OK}Big: ${"x".repeat(30_000)}\r\n\r\n`, /^passing HTTP 200 OK$/],
    [OK, /^passing HTTP 200 OK \(/],
    ["HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n", /^critical/],
    ["SSH-2.0\r\n", /^critical Parse Error/],
    ["", /^critical socket hang up/],
  ] as const) {
    const { at } = await serveRaw(t, (socket) => socket.end(answer));
    assert.match(await run("http", `http://${at}`, { timeoutMs: 2_000 }), expected);
  }
  const { at } = await serveRaw(t, (socket) => socket.write(`${OK}\r\nab`));
  assert.equal(
    await run("http", `http://${at}`, { timeoutMs: 500 }),
    "passing HTTP 200 OK (the body did not end in time): ab",
  );
});

test("V8: a redirect passes the rule for addresses, and takes no credentials to another origin", async (t) => {
  const listener: Parameters<typeof createServer>[1] = async (request, answer) => {
    const { headers, method, url = "" } = request;
    const [, code, location = url] = /^\/(\d+)(?:\?(.*))?/.exec(url) ?? [];
    const body = (await request.toArray()).join("");
    if (code !== undefined) answer.writeHead(Number(code), { location });
    answer.end([method, headers["x-key"], headers.authorization, body].join());
  };
  const [here, there] = [
    await serve(t, createServer(listener)),
    await serve(t, createServer(listener)),
  ];
  const asked = {
    followsRedirects: true,
    method: "POST",
    body: "b",
    headers: [["X-Key", "k"]],
  } as const;
  for (const [path, expected] of [
    ["302?/", /^passing HTTP 200 OK: GET,k,Basic dTpw,$/],
    ["307?/", /^passing HTTP 200 OK: POST,k,Basic dTpw,b$/],
    [`307?http://${there}/`, /^passing HTTP 200 OK: POST,,,$/],
    [`302?http://${there}/302?http://${here}/`, /^passing HTTP 200 OK: GET,,,$/],
    [
      `302?http://${there.replace(".1:", ".2:")}/`,
      /^critical 127.0.0.2 is outside of .*--check-networks/,
    ],
    ["302?ftp://localhost/", /^critical HTTP 302 redirects to something/],
    ["302", /^critical stopped after 10 redirects/],
  ] as const) {
    assert.match(await run("http", `http://u:p@${here}/${path}`, asked), expected);
  }
  const narrow = probeOf({ networks: ["127.0.0.2"] });
  for (const type of ["tcp", "grpc"] as const)
    assert.match(await run(type, here.replace("127.0.0.1", "localhost"), {}, narrow), /is outside/);
});

test("V17: a push or a flood ends with its own check", async (t) => {
  const pushing = createHttp2Server().on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    if (stream.pushAllowed) {
      stream.pushStream({ ":path": "/x" }, (_error, pushed) =>
        pushed?.on("error", () => {}).close(2),
      );
    }
    setImmediate(() => stream.respond({ ":status": 200, "grpc-status": "5" }, { endStream: true }));
  });
  assert.equal(await run("grpc", await serve(t, pushing)), "critical gRPC status 5");
  const frame = (type: number) => Buffer.of(0, 0, 0, type, 0, 0, 0, 0, 0);
  const interim = await serveRaw(t, (socket) => flood(socket, "HTTP/1.1 102 Wait\r\n\r\n"));
  const frames = await serveRaw(t, (socket) => {
    socket.write(frame(4));
    flood(socket, frame(0x77));
  });
  assert.match(await run("http", `http://${interim.at}`), /^critical the answer is too long/);
  assert.match(await run("grpc", frames.at), /^critical (?!no answer)/);
  await eventually("they are closed", () => interim.open.size + frames.open.size === 0);
});

test("V17: silent targets keep no other check from its result, and their probes end with their checks", async (t) => {
  const silent = await serveRaw(t, () => {});
  const broken = await serveRaw(t, (socket) => socket.end("HTTP/1.1 500 No\r\n\r\n"));
  const start = (probe: typeof usual, signal: AbortSignal) =>
    Array.from({ length: 6 }, (_, at) =>
      probe(
        newCheck({
          id: `${at}`,
          type: "http",
          target: `http://${silent.at}`,
          timeoutMs: 3_600_000,
        }),
        signal,
      ),
    );
  const removed = new AbortController();
  t.after(() => removed.abort());
  const probe = probeOf({ limits: { places: 2, quickTurnMs: 100, slowTurnMs: 3_600_000 } });
  const waiting = start(probe, removed.signal);
  assert.equal(await run("http", `http://${broken.at}`, {}, probe), "critical HTTP 500 No");
  removed.abort();
  await Promise.all(waiting);
  await eventually("they are closed", () => silent.open.size === 0);
  const later = new AbortController();
  t.after(() => later.abort());
  const brief = probeOf({ limits: { places: 2, quickTurnMs: 10, slowTurnMs: 20 } });
  assert.match(
    (await Promise.race(start(brief, later.signal))).output,
    /while other slow checks wait/,
  );
});

test("a redirect to a path in UTF-8 is followed to that path", async (t) => {
  const server = createServer(({ url }, answer) => {
    if (url === "/") answer.writeHead(302, { location: Buffer.from("/é").toString("latin1") });
    answer.end(Buffer.from(url ?? ""));
  });
  const url = `http://${await serve(t, server)}/`;
  assert.equal(await run("http", url, { followsRedirects: true }), "passing HTTP 200 OK: /%C3%A9");
});

test("localhost is also ::1", needs("IPv6"), async (t) => {
  const server = createTcpServer((socket) => socket.destroy());
  await once(server.listen(0, "::1"), "listening");
  t.after(() => server.close());
  const target = `localhost:${(server.address() as AddressInfo).port}`;
  const probe = probeOf({ networks: ["127.0.0.1", "::1"] });
  assert.match(await run("tcp", target, {}, probe), /^passing/);
});
