/** The client in processes that other libraries, or the environment, have changed. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { promisify } from "node:util";
import { createClient, nodeTransport, webTransport } from "../src/index.ts";
import { deadEndpoint, startFakeNode } from "./fake-node.ts";

const CLIENT = new URL("../src/index.ts", import.meta.url).href;
const NO_KEY = { status: 404, body: { code: "not_found", message: "no key" } };

/** Runs a program that imports the client after `before`. Returns what it prints. */
async function printed(before: string, program: string): Promise<string> {
  const code = `${before}; const caucus = await import("${CLIENT}"); ${program}`;
  const args = ["--input-type=module", "--eval", code];
  return (await promisify(execFile)(process.execPath, args)).stdout.trim();
}

/** Like the sockets of nock 14 and MSW 2, which pass a request on only once it has been written. */
function mockingAgent(): http.Agent {
  const createConnection = ({ host, port }: { host: string; port: number }) => {
    const real = connect(port, host);
    const mock = new Duplex({ read() {}, write: (bytes, _, done) => void real.write(bytes, done) });
    real.on("data", (bytes) => mock.push(bytes)).on("error", (error) => mock.destroy(error));
    real.on("end", () => mock.push(null));
    mock.on("close", () => real.destroy());
    return Object.assign(mock, { connecting: true });
  };
  return Object.assign(new http.Agent(), { createConnection });
}

test("a request for loopback avoids the global agent, which may lead to a proxy", async (t) => {
  await using node = await startFakeNode(() => NO_KEY);
  const proxied = t.mock.method(http.globalAgent as never as { addRequest(): void }, "addRequest");
  await createClient({ endpoints: [node.endpoint], token: "secret" })
    .get("k")
    .catch(() => {});
  assert.deepEqual([node.seen.length > 0, proxied.mock.callCount()], [true, 0]);
});

test("TLS on loopback keeps the global agent, in which a program may have put its certificates", async (t) => {
  const used = t.mock.method(https.globalAgent, "createConnection");
  const endpoint = (await deadEndpoint()).replace("http:", "https:");
  await assert.rejects(createClient({ endpoints: [endpoint], timeoutMs: 200 }).get("k"));
  assert.ok(used.mock.callCount() > 0);
});

test("the web transport sends no token for loopback to a proxy", async () => {
  await using node = await startFakeNode(() => NO_KEY);
  const client = createClient({
    endpoints: [node.endpoint],
    token: "x",
    transport: webTransport(),
  });
  const before = { ...process.env };
  try {
    Object.assign(process.env, {
      NODE_USE_ENV_PROXY: "1",
      http_proxy: node.endpoint,
      no_proxy: "",
    });
    await assert.rejects(client.get("k"), /would reach HTTP_PROXY in plain text; add 127.0.0.1/);
    await assert.rejects(
      client.watch("k", { from: 1 })[Symbol.asyncIterator]().next(),
      /HTTP_PROXY/,
    );
    assert.equal(node.seen.length, 0);
    process.env["no_proxy"] = "localhost,127.0.0.1";
    await client.get("k").catch(() => {});
    assert.notEqual(node.seen.length, 0);
  } finally {
    process.env = before;
  }
});

test("through a mocked socket, a write is sent, and is not_applied only if no node can have it", async () => {
  await using node = await startFakeNode(() => "cut");
  const transport = nodeTransport({ agent: mockingAgent() });
  const write = (endpoint: string) =>
    createClient({ endpoints: [endpoint], transport, timeoutMs: 500 }).write("k", "v");
  await assert.rejects(write(node.endpoint), { outcome: "unknown" });
  assert.equal(node.seen.length, 1);
  await assert.rejects(write(await deadEndpoint()), { outcome: "not_applied" });
});

test("where the functions of Node.js throw, as in the middleware of Next.js, the client uses fetch", async () => {
  const before = `for (const name of ["getBuiltinModule", "uptime"]) process[name] = () => { throw new Error(name); };
    globalThis.fetch = async () => { console.log("fetched"); process.exit(); }`;
  const program = `await caucus.createClient({ endpoints: ["http://127.0.0.1:1"] }).get("k")`;
  assert.equal(await printed(before, program), "fetched");
});

test("without the global text codecs, as under jsdom, the client writes bytes", async () => {
  await using node = await startFakeNode(() => NO_KEY);
  const program = `await caucus.createClient({ endpoints: ["${node.endpoint}"] })
    .write("k", Uint8Array.of(195, 164)).catch(() => {})`;
  await printed("delete globalThis.TextEncoder; delete globalThis.TextDecoder", program);
  assert.equal(Object(node.seen[0]?.body).value, "ä");
});

test("a page without a bundler needs only two more packages in its import map", () => {
  const files = new Set([CLIENT, import.meta.resolve("@caucus/base")]);
  const packages = new Set<string>();
  for (const file of files) {
    const code = readFileSync(new URL(file), "utf8");
    for (const [, name = ""] of code.matchAll(
      /^(?:import|export) (?!type )[^;]*?from "(.+)";$/gm,
    )) {
      if (name.startsWith(".")) files.add(new URL(name, file).href);
      else packages.add(name);
    }
  }
  assert.deepEqual([...packages].sort(), ["@caucus/base", "eventsource-parser"]);
});
