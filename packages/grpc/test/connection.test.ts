/** The driver, on sockets in memory: turns and writes are counted, and time is virtual. */

import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Scheduler } from "@caucus/base";
import { type CallStream, GrpcConnection, pacerOf, type Work } from "../src/index.ts";
import * as H2 from "../src/wire/frames.ts";
import { RESPONSE_HEAD, SUCCESS } from "../src/wire/metadata.ts";
import { call, echo, headOf, outcomeOf, patterned, prefixed, withServer } from "./loopback.ts";
import { forStreams, frame, framesIn, HELLO, request, setting, u32 } from "./raw-frames.ts";

const SMALL = patterned(7);
const PING = frame(H2.PING, 0, 0, patterned(8));
const SETTINGS = frame(H2.SETTINGS, 0, 0);
const unary = (id: number) => [request(id), frame(H2.DATA, H2.END_STREAM, id, prefixed(SMALL))];

/** After `isStalled` is set, a write is finished only by `release`. */
function fakeSocket() {
  const fake = { writes: [] as Buffer[], isStalled: false, release() {} };
  const socket = new Duplex({
    allowHalfOpen: false,
    read() {},
    writev(parts, done) {
      fake.writes.push(Buffer.concat(parts.map(({ chunk }) => chunk)));
      if (fake.isStalled) fake.release = done;
      else done();
    },
  });
  return Object.assign(fake, { socket, frames: () => framesIn(Buffer.concat(fake.writes)) });
}

async function turns(count: number): Promise<void> {
  for (let left = count; left > 0; left--) await nextTurn();
}

/** Returns a function that lets time pass. */
function virtualTime(t: TestContext) {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  return (ms: number) => {
    nowMs += ms;
    t.mock.timers.tick(ms);
    return turns(4);
  };
}

/** It has a scheduler of its own, in which no earlier test has used up any time. */
const newPacer = () =>
  pacerOf("frames", new Scheduler({ monotonicMs: () => 0, defer: setImmediate }));

/** Counts the bytes that have been processed. */
function countingPacer(shared = newPacer()) {
  const pacer = {
    bytes: 0,
    allowance: () => shared.allowance(),
    wait: (resume: () => void) => shared.wait(resume),
    spent(work: Work) {
      pacer.bytes += work.bytes;
      shared.spent(work);
    },
  };
  return pacer;
}

/** Each row says how many may be processed in a turn. Stream 1 is open when they arrive. */
const FLOODS: [string, number, (id: number) => Buffer[]][] = [
  ["F6: rapid resets", 128, (id) => [request(id), frame(H2.RST_STREAM, 0, id, u32(8))]],
  ["F6: provoked resets", 128, (id) => [request(id), frame(H2.WINDOW_UPDATE, 0, id, u32(0))]],
  ["F7: large headers", 8, (id) => [frame(H2.HEADERS, 4, id, Buffer.alloc(16_384, 0x90))]],
  ["F5: pings", 1_024, () => [PING]],
  ["F5: settings", 1_024, () => [setting(4, 1)]],
  ["F5: empty data", 1_024, () => [frame(H2.DATA, 0, 1)]],
  ["F5: empty messages", 1, () => [frame(H2.DATA, 0, 1, Buffer.alloc(5 * 1_024))]],
  ["F5: priorities", 1_024, (id) => [frame(H2.PRIORITY, 0, id, Buffer.alloc(5))]],
  ["F5: unknown frames", 1_024, () => [frame(99, 0, 0)]],
  ["F9: updates by one byte", 1_024, () => [frame(H2.WINDOW_UPDATE, 0, 1, u32(1))]],
];

for (const [name, perTurn, make] of FLOODS) {
  test(`${name} are read ${perTurn} a turn, and another client is served meanwhile`, async () => {
    const shared = newPacer();
    const [noisy, honest, pacer] = [fakeSocket(), fakeSocket(), countingPacer(shared)];
    const accept = (stream: CallStream) =>
      stream.listen({ reserve: () => true, message() {}, ended() {}, closed() {} });
    const server = new GrpcConnection(noisy.socket, { accept, pacer });
    new GrpcConnection(honest.socket, { accept: echo, pacer: shared });
    noisy.socket.push(Buffer.concat([HELLO, request(1)]));
    await turns(2);
    const flood = forStreams(8 * perTurn, (id) => make(id + 2));
    pacer.bytes = 0;
    noisy.socket.push(flood);
    honest.socket.push(Buffer.concat([HELLO, ...unary(1)]));
    for (let turn = 1; pacer.bytes < flood.length; turn++) {
      assert.ok(pacer.bytes <= (turn * flood.length) / 8 && turn < 12, `turn ${turn}`);
      if (turn === 3) assert.equal(honest.frames().at(-1)?.flags, H2.END_STREAM | H2.END_HEADERS);
      await nextTurn();
    }
    assert.ok(honest.writes.length > 0 && noisy.writes.length > 0 && !server.isDraining);
    assert.equal(honest.frames().at(-1)?.id, 1);
  });
}

test("F5: 64 busy connections together cost about 1,024 calls a turn, and each has its turn", async () => {
  const pacer = newPacer();
  const served = new Set<number>();
  const flood = Buffer.concat([HELLO, forStreams(256, (id) => [request(id)])]);
  let calls = 0;
  for (let number = 0; number < 64; number++) {
    const { socket } = fakeSocket();
    new GrpcConnection(socket, { pacer, accept: () => served.add(number) && calls++ });
    socket.push(flood);
  }
  await new Promise((resolve) => process.nextTick(resolve));
  for (let turn = 1; calls < 64 * 256; turn++) {
    assert.ok(calls <= turn * (1_024 + 128) && turn < 40, `${calls} calls in ${turn} turns`);
    if (turn === 12) assert.equal(served.size, 64);
    await nextTurn();
  }
});

test("F5: on a real port, a call is answered before a flood of pings is through", () => {
  const pacer = countingPacer();
  return withServer({ pacer }, async ({ dial }) => {
    const flood = Buffer.alloc(PING.length * 200_000, PING);
    const noisy = dial().resume();
    noisy.write(Buffer.concat([HELLO, flood]));
    await new Promise((resolve) => noisy.once("data", resolve));
    assert.equal((await call(new GrpcConnection(dial(), {}), "/echo", [SMALL])).status, 0);
    assert.ok(pacer.bytes < flood.length);
  });
});

test("F8: a client that does not read is not read, until it reads or 60 s have passed", async (t) => {
  const pass = virtualTime(t);
  for (const make of [() => [PING], () => [SETTINGS], (id: number) => [request(id, "/fail")]]) {
    const [fake, pacer] = [fakeSocket(), countingPacer()];
    const server = new GrpcConnection(fake.socket, { accept: echo, pacer });
    const flood = forStreams(12_000, make);
    const count = () => (12_000 * pacer.bytes) / flood.length;
    fake.isStalled = true;
    await turns(2);
    fake.socket.push(Buffer.concat([HELLO, flood]));
    await turns(60);
    assert.ok(count() > 4_096 && count() < 4_096 + 1_030 && fake.socket.isPaused());
    await pass(59_000);
    fake.release();
    await turns(60);
    assert.ok(count() > 2 * 4_096 && count() < 2 * (4_096 + 1_030));
    await pass(59_000);
    assert.equal(server.failure, undefined);
    await pass(1_000);
    assert.deepEqual([server.failure, fake.socket.destroyed], ["the peer reads nothing", true]);
  }
});

test("F8: a client reads answers while thousands of its own calls wait for the socket", async () => {
  const fake = fakeSocket();
  const client = new GrpcConnection(fake.socket, {});
  const outcome = outcomeOf(client.open(headOf("/echo")));
  fake.isStalled = true;
  await turns(2);
  for (let count = 0; count < 5_000; count++) client.open(headOf("/echo"))?.finish();
  fake.socket.push(Buffer.concat([SETTINGS, frame(H2.HEADERS, 5, 1, RESPONSE_HEAD, SUCCESS)]));
  await turns(3);
  client.destroy();
  assert.equal(outcome.status, 0);
});

/** From the server, `bytes` cross in each 100 ms, and all others wait. The way back is fast. */
function slowLink(t: TestContext, bytes: number) {
  const pass = virtualTime(t);
  const [near, far] = [fakeSocket(), fakeSocket()];
  const keepAlive = { intervalMs: 500, timeoutMs: 1_000 };
  const client = new GrpcConnection(near.socket, { keepAlive, streamWindowBytes: 2 ** 23 });
  const server = new GrpcConnection(far.socket, { keepAlive, accept: echo });
  let queued = Buffer.alloc(0);
  const run = async (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      await pass(100);
      queued = Buffer.concat([queued, ...far.writes.splice(0)]);
      if (bytes > 0 && queued.length > 0) near.socket.push(queued.subarray(0, bytes));
      queued = queued.subarray(bytes);
      for (const write of near.writes.splice(0)) far.socket.push(write);
    }
  };
  return { client, server, run };
}

test("F13: a link on which one frame takes longer than the timeout stays up, also when idle", async (t) => {
  const { client, run, server } = slowLink(t, 500);
  const stream = client.open(headOf("/echo"));
  const outcome = outcomeOf(stream);
  stream?.send([patterned(50_000)]);
  await run(9_000);
  assert.equal(outcome.messages.length, 0);
  await run(6_000);
  assert.deepEqual(outcome, { messages: [patterned(50_000)] });
  assert.deepEqual([client.failure, server.failure], [undefined, undefined]);
});

test("F13: both ends give up a link that works one way only", async (t) => {
  const { client, run, server } = slowLink(t, 0);
  const outcome = outcomeOf(client.open(headOf("/echo")));
  await run(1_400);
  assert.equal(client.failure, undefined);
  await run(200);
  assert.deepEqual([client.failure, outcome.code], ["the peer is silent", "lost"]);
  await run(1_500);
  assert.equal(server.failure, "the peer is silent");
});

test("F16: the answers to 100 calls of one turn are one write", async () => {
  const fake = fakeSocket();
  new GrpcConnection(fake.socket, { accept: echo, pacer: newPacer() });
  await turns(2);
  fake.writes.length = 0;
  fake.socket.push(Buffer.concat([HELLO, forStreams(100, unary)]));
  await turns(4);
  assert.deepEqual([fake.writes.length, fake.frames().length], [1, 1 + 3 * 100]);
});

test("F16: a client with `writeCalls` writes so many whole calls before their turn ends", async () => {
  const fake = fakeSocket();
  const client = new GrpcConnection(fake.socket, { writeCalls: 16 });
  fake.socket.push(SETTINGS);
  await turns(4);
  fake.writes.length = 0;
  const calls = () =>
    fake.writes.map((write) => framesIn(write).filter(({ flags }) => flags & H2.END_STREAM).length);
  for (let count = 0; count < 40; count++) {
    const stream = client.open(headOf("/echo")) as CallStream;
    stream.send([SMALL]);
    stream.finish();
  }
  assert.deepEqual(calls(), [16, 16]);
  await turns(2);
  assert.deepEqual(calls(), [16, 16, 8]);
  client.destroy();
});

test("F16: while 8 MB are being sent, a small answer and that to a ping are in the next write", async () => {
  const fake = fakeSocket();
  const server = new GrpcConnection(fake.socket, {
    accept: (stream, headers) =>
      headers.get(":path") === "/echo" ? echo(stream, headers) : stream.send([Buffer.alloc(8e6)]),
  });
  const wide = [setting(4, 1e9), frame(H2.WINDOW_UPDATE, 0, 0, u32(1e9))];
  fake.socket.push(Buffer.concat([HELLO, ...wide, request(1, "/large")]));
  await turns(3);
  fake.writes.length = 0;
  fake.socket.push(Buffer.concat([...unary(3), PING]));
  await nextTurn();
  server.destroy();
  const write = fake.writes[0] as Buffer;
  assert.ok(write.length > 256 * 1_024 && write.length < 273 * 1_024);
  assert.deepEqual(
    framesIn(write).flatMap(({ id, type }) => (id === 1 ? [] : type)),
    [H2.HEADERS, H2.PING, H2.DATA, H2.HEADERS],
  );
});

test("F16: `flush` writes at once, and listeners hear of it afterwards", async () => {
  const fake = fakeSocket();
  const client = new GrpcConnection(fake.socket, { writeBytes: 20_000 });
  const stream = client.open(headOf("/echo"));
  const taken: boolean[] = [];
  stream?.send([SMALL], { taken: (isSent) => taken.push(isSent) });
  stream?.send([patterned(60_000)]);
  client.flush();
  assert.deepEqual([fake.writes.length, stream?.unsentBytes, taken], [1, 60_017 - 32_768, []]);
  await turns(2);
  assert.deepEqual([stream?.unsentBytes, taken], [0, [true]]);
});

test("F17: 1,000 answers that came just before the end of the socket are all delivered", async () => {
  const fake = fakeSocket();
  const client = new GrpcConnection(fake.socket, {});
  const outcomes = Array.from({ length: 1_000 }, () => call(client, "/echo", []));
  await turns(2);
  const answers = forStreams(1_000, (id) => [frame(H2.HEADERS, 5, id, RESPONSE_HEAD, SUCCESS)]);
  fake.socket.push(Buffer.concat([SETTINGS, answers]));
  // A socket of Node.js reports its end this way, even while it is paused.
  fake.socket.push(null);
  fake.socket.read(0);
  assert.equal((await Promise.all(outcomes)).filter(({ status }) => status === 0).length, 1_000);
  assert.ok(fake.socket.destroyed);
});
