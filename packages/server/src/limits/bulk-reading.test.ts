import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Scheduler } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { bufferOneChunk, gateOf, parseInTurns, withoutReading } from "./bulk-reading.ts";

const FULL = new Uint8Array(64 * 1024);

test("H34: a turn parses five full chunks, the others follow in their order, and small ones don't wait", () => {
  const turns: (() => void)[] = [];
  const slices = new Scheduler({ monotonicMs: () => 0, defer: (run) => turns.push(run) });
  const turn = (): void => {
    for (const run of turns.splice(0)) run();
  };
  const parsed: number[] = [];
  const connections = Array.from({ length: 20 }, (_, connection) => {
    const read = (): void => {
      if (mayParse(FULL)) parsed.push(connection);
    };
    const mayParse = gateOf({ resume: read as () => never }, slices);
    return { mayParse, read };
  });
  for (const { read } of connections) read();
  assert.deepEqual(parsed, [0, 1, 2, 3, 4]);
  // Simulates other code that resumes a waiting connection before its turn.
  connections[19]?.read();
  assert.equal(parsed.length, 5);
  assert.ok(connections[0]?.mayParse(FULL.subarray(0, 1_000)));
  // Thousands of connections with a body of this size each would also fill a turn for long.
  assert.ok(!connections[1]?.mayParse(FULL.subarray(0, 32 * 1024)));
  turn();
  assert.deepEqual(parsed.slice(5), [5, 6, 7, 8, 9]);
  turn();
  turn();
  turn();
  assert.deepEqual(parsed.slice(10), [10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 1]);
});

test("H34: the head of a connection's first request waits for no turn, but its body does", async () => {
  const turns: (() => void)[] = [];
  let parsed = 0;
  const socket = new PassThrough().on("data", ({ length }) => (parsed += length));
  parseInTurns(socket as never, { owe() {}, run: (_, turn) => void turns.push(turn) });
  socket.write(FULL);
  await eventually("the body waits", () => turns.length === 1);
  assert.equal(parsed, 4_095);
  turns[0]?.();
  await eventually("all is parsed", () => parsed === FULL.length);
});

test("H31: a body that waits for its turn, and then for memory, has about one chunk read", async (t) => {
  const server = createServer({ pauseOnConnect: true, highWaterMark: 256 * 1024 });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = await once(server, "connection");
  t.after(() => [client.destroy(), socket.destroy(), server.close()]);
  client.write(Buffer.alloc(1_000_000));
  bufferOneChunk(socket);
  socket.read(0);
  await eventually("Node.js stops", () => socket.bytesRead > 0 && !socket._handle.reading);
  const { bytesRead } = socket;
  assert.ok(bytesRead <= 80 * 1024, `${bytesRead} bytes`);
  let grant = (): void => {};
  const waiting = withoutReading(
    socket,
    new Promise((resolve) => {
      grant = resolve;
    }),
  );
  socket.resume();
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  assert.equal(socket.bytesRead, bytesRead);
  grant();
  await waiting;
  await eventually("the rest is read", () => socket.bytesRead === 1_000_000);
});
