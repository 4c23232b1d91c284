import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { connect, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { RELAY_PATH } from "@caucus/agent";
import { memorySizes, setMemory } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { DOWNLOAD_BYTES } from "@caucus/server";
import { agentBefore, startPretender } from "./agent.ts";

test("H84: an agent passes on as many downloads as its memory allows, and further reads wait with nothing", async (t) => {
  // One address may have seven eighths.
  setMemory({ ...memorySizes(), forwarded: 3 * DOWNLOAD_BYTES });
  t.after(() => setMemory(memorySizes()));
  const long = Buffer.alloc(16_000_000);
  let lastUrl: string | undefined;
  const counts = { asked: 0, open: 0 };
  const port = await startPretender(t, (request, response) => {
    response.setHeader("content-type", "application/x-ndjson");
    if (request.url?.includes("short"))
      return void response.write("a", () => setImmediate(() => response.end("b")));
    if (request.url === RELAY_PATH) return void response.writeHead(404).end();
    lastUrl = request.url;
    counts.asked++;
    counts.open++;
    response.once("close", () => counts.open--).write(long);
    ends.push(() => response.end());
  });
  const ends: (() => void)[] = [];
  const { url } = await agentBefore(t, [port]);
  const download = async (path = "/api/kv") => (await once(get(url + path), "response"))[0];
  const [first, second] = [await download(), await download()];
  const third = download("/v1/kv/?recurse&index=7&wait=5m");
  await eventually("the third is dropped", () => counts.asked === 3 && counts.open === 2);
  assert.equal(await (await fetch(`${url}/api/kv?prefix=short`)).text(), "ab");
  const impatient = await fetch(`${url}/api/kv?timeout_ms=50`);
  assert.equal(impatient.status, 503);
  assert.match(await impatient.text(), /at most 2 responses that this agent passes on per client/);

  first.destroy();
  const bodies = [second, await third].map(async (response) => (await buffer(response)).length);
  for (const end of ends) end();
  assert.deepEqual([await Promise.all(bodies), counts.asked], [[long.length, long.length], 5]);
  assert.equal(lastUrl, "/v1/kv/?recurse&index=7&wait=1ms", "its wait was over");
});

for (const way of ["events", "WebSocket"] as const)
  test(`H84: an agent keeps as many stalled watches as it has places, and cuts the others (${way})`, async (t) => {
    setMemory({ ...memorySizes(), forwarded: 6 * DOWNLOAD_BYTES });
    t.after(() => setMemory(memorySizes()));
    const open = new Set<Socket>();
    let asked = 0;
    const port = await startPretender(t, ({ socket, url }, response) => {
      if (url === RELAY_PATH) return void response.writeHead(404).end();
      const head =
        way === "events"
          ? "200 OK\r\ncontent-type: text/event-stream"
          : "101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket";
      asked++;
      open.add(socket.once("close", () => open.delete(socket)));
      socket.write(`HTTP/1.1 ${head}\r\n\r\n`);
      // As a frame of a WebSocket, this begins a message of 4 GB.
      socket.write(Buffer.from("827f0000000100000000", "hex"));
      socket.write(Buffer.alloc(32_000_000));
    });
    const { url } = await agentBefore(t, [port]);
    const upgrade = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: ${btoa("0123456789abcdef")}\r\n`;
    const [path, more] = way === "events" ? ["watch?prefix=a", ""] : ["socket", upgrade];
    for (let count = 0; count < 5; count++) {
      const client = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => {});
      client.pause().write(`GET /api/${path} HTTP/1.1\r\nhost: localhost\r\n${more}\r\n`);
      t.after(() => client.destroy());
    }
    await eventually("three are cut", () => asked === 5 && open.size <= 2);
    assert.equal(open.size, 2);
    for (const socket of open) socket.destroy();
  });
