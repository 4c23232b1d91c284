/** The number of streams, their windows and their memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { type CallStream, ERRORS, type Headers, STATUS_CODES } from "../src/index.ts";
import * as H2 from "../src/wire/frames.ts";
import { echo, headOf, outcomeOf, patterned, prefixed } from "./loopback.ts";
import { forStreams, frame, request, setting, u32 } from "./raw-frames.ts";
import { feed, greeted, Pair } from "./sessions.ts";

const SMALL = patterned(7);
const ECHOED = { messages: [SMALL], status: 0, code: 0 };

/** Echoes `/echo`, and leaves all other calls to the test. */
function keeping(kept: CallStream[]) {
  return (stream: CallStream, headers: Headers) =>
    headers.get(":path") === "/echo" ? echo(stream, headers) : kept.push(stream);
}

test("F6: a standing call outlives 5,000 calls that its client cancels", () => {
  const pair = new Pair();
  const standing = pair.open("/echo");
  for (let count = 0; count < 5_000; count++) {
    pair.open("/echo").stream.reset();
    if (count % 100 === 0) pair.settle();
  }
  standing.stream.send([SMALL]);
  standing.stream.finish();
  pair.settle();
  assert.deepEqual(standing.outcome, ECHOED);
  assert.deepEqual([pair.server.streamCount, pair.server.isDraining], [0, false]);
});

test("F9: a window that opens by single bytes gets single bytes", () => {
  const kept: CallStream[] = [];
  const server = greeted({ accept: keeping(kept) });
  feed(server, setting(4, 0), request(1, "/keep"));
  kept[0]?.send([patterned(1e6)]);
  const sizes = (...frames: Buffer[]) =>
    feed(server, ...frames).flatMap(({ payload, type }) =>
      type === H2.DATA ? payload.length : [],
    );
  const byOne = frame(H2.WINDOW_UPDATE, 0, 1, u32(1));
  assert.deepEqual(sizes(), []);
  assert.equal(server.hasOutput, false);
  for (let count = 0; count < 100; count++) assert.deepEqual(sizes(byOne), [1]);
  assert.deepEqual(sizes(...Array(1_000).fill(byOne)), [1_000]);
  assert.deepEqual(sizes(setting(4, 50)), [50]);
  assert.deepEqual(sizes(setting(4, 0), ...Array(52).fill(byOne)), [2]);
  assert.equal(kept[0]?.unsentBytes, 1e6 + 5 - 1_152);
});

test("F9: no more than the connection's window is sent, and pings are still answered", () => {
  const kept: CallStream[] = [];
  const server = greeted({ accept: keeping(kept) });
  feed(server, setting(4, 1e7), request(1, "/keep"));
  kept[0]?.send([patterned(1e6)]);
  feed(server);
  assert.equal(kept[0]?.unsentBytes, 1e6 + 5 - 65_535);
  assert.equal(server.hasOutput, false);
  assert.deepEqual(feed(server, frame(H2.PING, 0, 0, patterned(8))), [
    { type: H2.PING, flags: H2.ACK, id: 0, payload: patterned(8) },
  ]);
});

test("F9: a stream that its client does not read holds up no other", () => {
  const pair = new Pair();
  const { outcome, stream } = pair.open("/echo", patterned(1e6));
  stream.pause();
  assert.deepEqual(pair.call("/echo", SMALL), ECHOED);
  assert.equal(outcome.messages.length, 0);
  stream.resume();
  pair.settle();
  assert.deepEqual(outcome.messages, [patterned(1e6)]);
});

test("F10: with memory for one message, 300 that began together all arrive, and small ones pass", () => {
  const large = patterned(100_000);
  const waiting: CallStream[] = [];
  let [free, arrived] = [0, 0];
  const accept = (stream: CallStream, headers: Headers) => {
    if (headers.get(":path") === "/echo") return echo(stream, headers);
    stream.listen({
      reserve() {
        if (free === 0) waiting.push(stream);
        return free > 0 && free-- > 0;
      },
      message: (bytes) => (arrived += Number(large.equals(bytes))),
      ended() {},
      closed() {},
    });
  };
  // Together, the first windows of these streams are larger than the window of the connection.
  const pair = new Pair({ accept });
  const calls = Array.from({ length: 300 }, () => pair.open("/large", large));
  assert.deepEqual(pair.call("/echo", SMALL), ECHOED);
  for (const { stream } of calls) assert.equal(stream.unsentBytes, large.length + 5 - 65_535);
  for (let count = 1; count <= 300; count++) {
    free++;
    waiting.pop()?.resume();
    pair.settle();
    assert.equal(arrived, count);
  }
});

test("F10: the stream that takes the paused ones beyond 32 MiB is reset, and only that", () => {
  const server = greeted({ accept() {} });
  const data = (id: number) => frame(H2.DATA, 0, id, Buffer.alloc(16_384));
  const answer = feed(
    server,
    forStreams(2_049, (id) => [request(id), data(id)]),
  );
  assert.deepEqual(
    answer.filter(({ id }) => id !== 0),
    [{ type: H2.RST_STREAM, flags: 0, id: 4_097, payload: u32(ERRORS.enhanceYourCalm) }],
  );
});

test("F10: a stream that pauses after each message buffers no more than one window", () => {
  const kept: CallStream[] = [];
  const pair = new Pair({ accept: keeping(kept), backlogBytesMax: 65_535 });
  const sent = [300_000, 3, 60_000, 70_000, 0, 200_000, 9].map(patterned);
  const { outcome } = pair.open("/keep", ...sent);
  const got: Uint8Array[] = [];
  pair.settle();
  kept[0]?.listen({
    reserve: () => true,
    message(bytes) {
      got.push(bytes);
      kept[0]?.pause();
    },
    ended() {},
    closed() {},
  });
  for (const _ of sent) {
    pair.settle();
    kept[0]?.resume();
  }
  assert.deepEqual([got.map((bytes) => Buffer.from(bytes)), outcome.code], [sent, undefined]);
});

test("F10: a few unread bytes do not keep the buffer of a whole window", () => {
  const kept: CallStream[] = [];
  const data = frame(H2.DATA, 0, 1, prefixed(patterned(16_000)), prefixed(SMALL));
  feed(greeted({ accept: keeping(kept) }), request(1, "/keep"), data);
  let heldBytes = 0;
  kept[0]?.listen({
    reserve: () => true,
    message(bytes) {
      heldBytes = bytes.buffer.byteLength;
      kept[0]?.pause();
    },
    ended() {},
    closed() {},
  });
  kept[0]?.resume();
  assert.equal(heldBytes, 12);
});

test("F10: beyond a limit that connections share, each of them buffers one window", () => {
  const sharedBacklog = { bytes: 0, bytesMax: 100_000 };
  const kept: CallStream[] = [];
  const resetsOfOneConnection = () => {
    const frames = [1, 3, 5, 7, 9, 11].flatMap((id) => [
      request(id, "/keep"),
      frame(H2.DATA, 0, id, prefixed(patterned(15_995))),
    ]);
    const sent = feed(greeted({ accept: keeping(kept), sharedBacklog }), ...frames);
    return sent.filter(({ type }) => type === H2.RST_STREAM).length;
  };
  assert.deepEqual([resetsOfOneConnection(), resetsOfOneConnection()], [0, 2]);
  assert.equal(sharedBacklog.bytes, 160_000);
  for (const stream of kept) stream.stopReading();
  assert.equal(sharedBacklog.bytes, 0);
});

test("F11: 16,384 calls can be open, and one more gets a status at once", () => {
  const pair = new Pair();
  const calls = Array.from({ length: 16_384 }, () => pair.open("/echo"));
  assert.equal(pair.call("/echo", SMALL).status, STATUS_CODES.unavailable);
  assert.ok(calls.every(({ outcome }) => outcome.code === undefined));
  calls[0]?.stream.reset();
  assert.deepEqual(pair.call("/echo", SMALL), ECHOED);
});

test("F11: a client opens no more calls than its server allows", () => {
  const client = greeted({});
  feed(client, setting(3, 1));
  const first = client.open(headOf("/echo"));
  assert.equal(client.open(headOf("/echo")), undefined);
  first?.reset();
  assert.ok(client.open(headOf("/echo")));
});

test("F12: the unsent bytes of 100 cancelled calls are freed, and cost the connection nothing", async () => {
  const kept: CallStream[] = [];
  const pair = new Pair({ accept: keeping(kept) });
  const taken: boolean[] = [];
  const buffers = Array.from({ length: 100 }, () => {
    const { stream } = pair.open("/keep");
    const event = new Uint8Array(1_400_000);
    stream.pause();
    pair.settle();
    kept.at(-1)?.send([event], { taken: (isSent) => taken.push(isSent) });
    pair.settle();
    stream.reset();
    return new WeakRef(event.buffer);
  });
  assert.deepEqual(pair.call("/echo", patterned(1_400_000)).status, 0);
  assert.deepEqual(taken, Array(100).fill(false));
  await nextTurn();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  setFlagsFromString("--no-expose-gc");
  assert.equal(buffers.filter((buffer) => buffer.deref() !== undefined).length, 0);
  assert.ok(kept.every(({ unsentBytes }) => unsentBytes === 0));
});

test("F14: of calls that cross GOAWAY, exactly those that were not dispatched are refused", () => {
  for (let early = 0; early <= 3; early++) {
    const kept: CallStream[] = [];
    const pair = new Pair({ accept: keeping(kept) });
    const calls = Array.from({ length: early }, () => pair.open("/keep", SMALL));
    pair.toServer();
    pair.server.drain();
    while (calls.length < 3) calls.push(pair.open("/keep", SMALL));
    pair.settle();
    assert.equal(kept.length, early);
    for (const stream of kept) stream.finish();
    pair.settle();
    assert.deepEqual(
      calls.map(({ outcome }) => outcome.code),
      calls.map((_, at) => (at < early ? 0 : ERRORS.refusedStream)),
    );
    assert.ok(pair.client.isDone && pair.server.isDone);
  }
});

test("F14: after a fault or a lost connection, a dispatched call is lost and not refused", () => {
  const pair = new Pair();
  const { outcome } = pair.open("/echo");
  pair.settle();
  const late = outcomeOf(pair.client.open(headOf("/echo")));
  pair.server.receive(frame(H2.DATA, 0, 0), 1);
  pair.settle();
  pair.client.abort();
  pair.client.tell();
  assert.deepEqual([outcome.code, late.code], ["lost", ERRORS.refusedStream]);
});

test("F15: a server answers the call with the highest id", () => {
  const pair = new Pair({}, { firstStreamId: 2 ** 31 - 1 });
  assert.deepEqual(pair.call("/echo", SMALL), ECHOED);
  assert.equal(pair.client.open(headOf("/echo")), undefined);
  assert.ok(pair.client.isDone && pair.server.isDone);
});
