import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Scheduler, silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { MemoryBudget, Reservation } from "@caucus/server";
import { addErrorHook, limitResponses, PLAIN, sendThrown } from "@caucus/server/http";
import { fastify } from "fastify";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService, type FakeKvService } from "../testing/index.ts";
import { addContexts } from "./bare-contexts.ts";
import { converse, say } from "./raw-client.ts";

/** Records the highest number of concurrent `get` calls. Each takes a few event-loop turns. */
function countReads(service: FakeKvService): { readonly most: number } {
  const counts = { now: 0, most: 0 };
  const { get } = service;
  service.get = async (...call) => {
    counts.now += 1;
    counts.most = Math.max(counts.most, counts.now);
    await nextTurn();
    await nextTurn();
    counts.now -= 1;
    return get(...call);
  };
  return counts;
}

test("H27: however much a client pipelines, one request is in progress, and all are answered in order", async () => {
  const service = createFakeKvService();
  const reads = countReads(service);
  const server = await createHttpServer({ service, closeGraceMs: 500 });
  const address = await server.listen("127.0.0.1", 0);
  try {
    const requests = Array.from({ length: 1_000 }, (_, number) => {
      const body = JSON.stringify({ key: `${number}`.repeat(1 + (number % 100)) });
      const close = number === 999 ? "Connection: close\r\n" : "";
      return number % 3 === 0
        ? `POST /api/read HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n${close}\r\n${body}`
        : `GET /api/read/${number} HTTP/1.1\r\nHost: localhost\r\n${close}\r\n`;
    });
    const heard = await say(address, [requests.join("")]);
    const keys = [...heard.matchAll(/"key":"(\d+)"/g)].map(([, key]) => key);
    const expected = requests.map((_, number) =>
      `${number}`.repeat(number % 3 === 0 ? 1 + (number % 100) : 1),
    );
    assert.deepEqual(keys, expected);
    assert.equal(reads.most, 1);
  } finally {
    await server.close();
  }
});

test("H28: of a thousand requests at once two hundred begin in a turn of the event loop, and probes wait for none", async () => {
  const service = createFakeKvService();
  let turn = 0;
  const begun = new Map<number, number>();
  const { get } = service;
  service.get = (...call) => {
    begun.set(turn, (begun.get(turn) ?? 0) + 1);
    return get(...call);
  };
  // Each turn takes one millisecond, however slow the machine is.
  const slices = new Scheduler({ monotonicMs: () => turn, defer: setImmediate });
  const server = await createHttpServer({ service, slices });
  const reads = Array.from({ length: 1_000 }, () => server.inject("/api/read/a"));
  const probe = server.inject("/livez").then(() => turn);
  const all = Promise.all(reads);
  const counting = { ends: false };
  void all.then(() => {
    counting.ends = true;
  });
  while (!counting.ends) {
    await nextTurn();
    turn += 1;
  }
  assert.deepEqual(new Set((await all).map(({ statusCode }) => statusCode)), new Set([200]));
  assert.ok(Math.max(...begun.values()) <= 400, `${[...begun.values()]} began in each turn`);
  assert.ok((await probe) < turn / 2, `the probe was answered in turn ${await probe} of ${turn}`);
  await server.close();
});

test("H28: who connects waits for a turn, so that others can connect meanwhile, and probes pass", async () => {
  const turns: (() => void)[] = [];
  const slices = new Scheduler({ monotonicMs: () => 0, defer: (turn) => turns.push(turn) });
  const service = createFakeKvService();
  const server = await createHttpServer({ service, slices });
  const address = await server.listen("127.0.0.1", 0);
  const end = "HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  const reads = Array.from({ length: 20 }, () => say(address, [`GET /api/read/a ${end}`]));
  await eventually("they wait", async () => assert.equal(slices.waiting, 20));
  assert.equal(server.connections.counts().undecided.open, 20);
  slices.connectionCame();
  assert.match(await say(address, [`GET /livez ${end}`]), /^HTTP\/1\.1 200 /);
  assert.equal(slices.waiting, 20);
  const running = setInterval(() => {
    for (const turn of turns.splice(0)) turn();
  }, 1);
  const answers = await Promise.all(reads);
  clearInterval(running);
  assert.ok(
    answers.every((answer) => answer.startsWith("HTTP/1.1 200")),
    answers.join(),
  );
  await server.close();
});

test("H263: all who have sent their request get an answer, however many connect before their turn", async () => {
  const turns: (() => void)[] = [];
  const slices = new Scheduler({ monotonicMs: () => 0, defer: (turn) => turns.push(turn) });
  const server = await createHttpServer({ service: createFakeKvService(), slices });
  const address = await server.listen("127.0.0.1", 0);
  server.connections.setMax({ clients: 2, newcomers: 2, limit: "connections_max" });
  const read = "GET /api/read/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  const reads: Promise<string>[] = [];
  while (reads.push(say(address, [read])) < 8)
    await eventually("it waits", async () => assert.equal(slices.waiting, reads.length));
  await eventually("all wait", async () => assert.equal(slices.waiting, 8));
  const running = setInterval(() => {
    for (const turn of turns.splice(0)) turn();
  }, 1);
  const answers = await Promise.all(reads).finally(() => clearInterval(running));
  assert.deepEqual(
    answers.map((answer) => answer.slice(9, 12)),
    ["200", "200", ...Array(6).fill("503")],
  );
  await server.close();
});

test("H28: requests that broke off end in turns, because thousands can break off at once", async () => {
  const time = { nowMs: 0 };
  const turns: (() => void)[] = [];
  const slices = new Scheduler({
    monotonicMs: () => time.nowMs,
    defer: (turn) => turns.push(turn),
  });
  const server = await createHttpServer({ service: createFakeKvService(), slices });
  const address = await server.listen("127.0.0.1", 0);
  const head = "POST /api/write HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";
  const clients = await Promise.all(Array.from({ length: 5 }, () => converse(address)));
  for (const { socket } of clients) socket.write(`${head}Content-Length: 9\r\n\r\n1`);
  await eventually("their bodies are being read", async () => {
    for (const turn of turns.splice(0)) turn();
    assert.equal(server.connections.counts().http.open, 5);
    assert.equal(slices.waiting, 0);
  });
  slices.run("ordinary", () => {
    time.nowMs += 20;
  });
  for (const { socket } of clients) socket.destroy();
  await eventually("their ends wait", async () => assert.equal(slices.waiting, 5));
  for (const turn of turns.splice(0)) turn();
  await server.close();
});

/** More than the operating system buffers for a client that does not read. */
const LARGE_BYTES = 24 * 1024 * 1024;

test("H29: a large answer that nobody takes lets others wait until their deadline, and then leaves them its room", async () => {
  const time = { nowMs: 0 };
  const room = new MemoryBudget({
    of: "answers",
    max: LARGE_BYTES,
    clientMax: LARGE_BYTES,
    idleMsMax: 2_000,
    logger: silentLogger,
    nowMs: () => time.nowMs,
  });
  const app = fastify();
  addErrorHook(app, silentLogger);
  app.setErrorHandler((thrown, request, reply) => sendThrown(request, reply, thrown));
  addContexts(app, room);
  limitResponses(app);
  const text = "é".repeat(LARGE_BYTES / 2);
  app.get("/", async () => text);
  const url = await app.listen({ host: "127.0.0.1", port: 0 });
  try {
    const idle = await converse({ host: "127.0.0.1", port: Number(new URL(url).port) });
    idle.socket.pause().write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await eventually("it holds room", async () => assert.ok(room.bytes > 0));
    const refused = await fetch(`${url}?timeout_ms=20`);
    assert.deepEqual([refused.status, refused.headers.get("retry-after")], [503, "1"]);
    assert.match(await refused.text(), /overloaded: answers can use at most \d+ bytes per client/);
    const patient = fetch(url);
    await eventually("it waits", () => room.waiting === 1);
    await eventually("the idle one is closed", () => {
      time.nowMs += room.ended === 0 ? 45_001 : 0;
      return room.ended > 0;
    });
    assert.equal(await (await patient).text(), text);
    idle.socket.resume();
    await idle.closed;
    assert.equal(room.ended, 1);
    await eventually("all room is back", async () => assert.equal(room.bytes, 0));
  } finally {
    await app.close();
  }
});

test("H29: an answer for which there is no room is made again later, unless the request may have written", async (t) => {
  const room = new MemoryBudget({
    of: "answers",
    max: 1,
    clientMax: 1,
    logger: silentLogger,
    nowMs: () => 0,
  });
  const taken = new Reservation(room, new Socket());
  taken.resize(1);
  const app = fastify();
  t.after(() => app.close());
  app.setErrorHandler((thrown, request, reply) => sendThrown(request, reply, thrown));
  addContexts(app, room);
  limitResponses(app);
  const reads = ["/read", "/api/read", "/linearizable_read"];
  const writes = ["/set", "/mark-as-read"];
  for (const path of [...reads, ...writes])
    app.post(path, { ...PLAIN, effect: reads.includes(path) ? "none" : undefined }, async () =>
      "x".repeat(100_000),
    );
  let written = 0;
  const answer = {
    text: "x".repeat(100_000),
    toJSON() {
      written++;
      return this.text;
    },
  };
  app.get("/", async () => answer);
  const url = await app.listen({ host: "127.0.0.1", port: 0 });
  const statusOf = async (path: string): Promise<number> => {
    const answer = await fetch(url + path, { method: "POST" });
    await answer.arrayBuffer();
    return answer.status;
  };
  const [waiting, got] = [Promise.all(reads.map(statusOf)), fetch(url)];
  await eventually("the reads wait", () => room.waiting === 4);
  assert.deepEqual(await Promise.all(writes.map(statusOf)), [200, 200]);
  assert.equal(written, 0, "the wait must come before the costly part");
  answer.text = "y".repeat(100_000);
  taken.close();
  assert.equal(await (await got).json(), answer.text);
  assert.deepEqual(await waiting, [200, 200, 200]);
});
