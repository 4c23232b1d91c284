import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { type TestContext, test } from "node:test";
import type { Check } from "@caucus/kv/registry";
import { newCheck } from "../src/index.ts";
import { createProbe } from "../src/probes/probe.ts";

const probe = createProbe({ allowsLinkLocal: false, signal: new AbortController().signal });

async function run(
  type: Check["type"],
  target: string,
  more: Partial<Check> = {},
): Promise<string> {
  const { output, status } = await probe(newCheck({ id: "c", type, target, ...more }));
  return `${status} ${output}`;
}

async function serve(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("an HTTP check sends what it was told, follows no redirect, and reads only the beginning", async (t) => {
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
  const server = createHttp2Server().on("stream", async (stream) => {
    const service = Buffer.concat(await stream.toArray()).toString("utf8", 7);
    const code = service === "unknown" ? "5" : "0";
    stream.respond({ ":status": 200 }, { waitForTrailers: true });
    stream
      .on("error", () => {})
      .on("wantTrailers", () => stream.sendTrailers({ "grpc-status": code }));
    stream.end(Buffer.of(0, 0, 0, 0, 2, 8, service === "" ? 1 : 2));
  });
  const target = await serve(t, server);
  assert.equal(await run("grpc", target), "passing gRPC health: SERVING");
  assert.equal(await run("grpc", `${target}/a.B`), "critical gRPC health: NOT_SERVING");
  assert.equal(await run("grpc", `${target}/unknown`), "critical gRPC status 5");
  assert.match(await run("tcp", target), /^passing/);
  assert.match(await run("grpc", await serve(t, createServer())), /^critical/);
  await new Promise((resolve) => server.close(resolve));
  assert.match(await run("tcp", target), /^critical .*ECONNREFUSED/);
});
