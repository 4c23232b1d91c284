import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { test } from "node:test";
import { encryptInPieces } from "./tls-writes.ts";

/** Takes one write in each turn, and fails the one with the number `failing`. */
function socketOf(failing = -1) {
  const writes: Buffer[] = [];
  const take = (chunks: readonly (Buffer | string)[], done: (error?: Error) => void) => {
    writes.push(Buffer.concat(chunks.map((chunk) => Buffer.from(chunk))));
    setImmediate(done, writes.length === failing ? new Error("reset") : undefined);
  };
  const socket = new Writable({
    decodeStrings: false,
    write: (chunk, _encoding, done) => take([chunk], done),
    writev: (all, done) =>
      take(
        all.map(({ chunk }) => chunk),
        done,
      ),
  });
  encryptInPieces(socket);
  return { socket, writes };
}

test("H269: large writes reach TLS in pieces and in order, and small ones stay together", async () => {
  const { socket, writes } = socketOf();
  const chunks = [randomBytes(1_000_000), "head", "é".repeat(700_000), Buffer.alloc(0), "end"];
  await Promise.all(chunks.map((chunk) => new Promise((done) => socket.write(chunk, done))));
  socket.cork();
  socket.write("a");
  await finished(socket.end("b"));
  assert.ok(
    Buffer.concat(writes).equals(
      Buffer.concat([...chunks, "ab"].map((chunk) => Buffer.from(chunk))),
    ),
  );
  assert.equal(Math.max(...writes.map(({ length }) => length)), 256 * 1_024);
  assert.equal(`${writes.at(-1)}`, "ab");
});

test("H269: a piece that fails ends its write with that error", async () => {
  const { socket, writes } = socketOf(2);
  await assert.rejects(finished(socket.end(Buffer.alloc(1_000_000))), /reset/);
  assert.equal(writes.length, 2);
});
