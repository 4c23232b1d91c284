import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Scheduler } from "@caucus/base";
import { limitPipelining } from "./pipelining.ts";

const FULL = new Uint8Array(64 * 1024);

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
  const slices = new Scheduler({ monotonicMs: () => 0, defer: setImmediate });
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
