import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { TimeSlices } from "@caucus/node";
import { gateOf } from "@caucus/server";
import { limitPipelining } from "./pipelining.ts";

const FULL = new Uint8Array(64 * 1024);

test("H34: a turn parses five full chunks, the others follow in their order, and small ones don't wait", () => {
  const turns: (() => void)[] = [];
  const slices = new TimeSlices({ monotonicMs: () => 0 }, (run) => turns.push(run));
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

test("H34: however much many clients send at once, each turn takes a little of it, and in the end all", async () => {
  const clients = 20;
  const body = Buffer.alloc(1024 * 1024);
  let inTurn = 0;
  let mostInTurn = 0;
  let received = 0;
  const server = createServer((request, response) => {
    request.on("data", (piece: Buffer) => {
      received += piece.length;
      inTurn += piece.length;
    });
    request.on("end", () => response.end());
  });
  const slices = new TimeSlices({ monotonicMs: () => 0 }, setImmediate);
  limitPipelining(server, slices, () => 1);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  try {
    for (let client = 0; client < clients; client++) {
      const socket = connect(port, "127.0.0.1");
      socket.write(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`);
      socket.end(body);
      socket.resume();
    }
    while (received < clients * body.length) {
      await nextTurn();
      mostInTurn = Math.max(mostInTurn, inTurn);
      inTurn = 0;
    }
    const most = mostInTurn / FULL.length;
    assert.ok(most > 0 && most <= 16, `one turn has read ${most} times 64 KiB`);
  } finally {
    server.close();
  }
});
