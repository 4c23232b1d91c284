import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { FrameScanner } from "./frame-scanner.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const [DATA, HEADERS, ROOM] = [0, 1, 8];
/** The last type is unknown to HTTP/2. */
const TYPES = [DATA, HEADERS, 3, 6, ROOM, 77];

function frame(type = 0, length = 0): Buffer {
  const bytes = Buffer.alloc(9 + length);
  bytes.writeUIntBE(length, 0, 3);
  bytes[3] = type;
  return bytes;
}

test("T23: messages are free, calls cost by their headers, however the bytes arrive", () => {
  const rng = createSeededRng(30);
  for (let round = 0; round < 200; round++) {
    const sent = Array.from({ length: nextInteger(rng, 20) }, () => ({
      type: TYPES[nextInteger(rng, TYPES.length)] ?? 0,
      length: nextInteger(rng, 700),
    }));
    const bytes = Buffer.concat([PREFACE, ...sent.map(({ length, type }) => frame(type, length))]);
    const scanner = new FrameScanner();
    const costs: number[] = [];
    const chunkBytes = 1 + nextInteger(rng, 400);
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      const chunk = bytes.subarray(at, at + chunkBytes);
      assert.equal(
        scanner.scan(chunk, (cost) => costs.push(cost) > 0),
        chunk.length,
      );
    }
    const expected = sent.map(({ length, type }) => {
      if (type === DATA || type === ROOM) return 0;
      return type === HEADERS ? 1 + length / 256 : 0.1;
    });
    assert.deepEqual(costs, expected);
  }
});

test("T23: nothing behind a frame that is not paid for is handed on", () => {
  const scanner = new FrameScanner();
  const bytes = Buffer.concat([PREFACE, frame(HEADERS, 100), frame(DATA, 9), frame(HEADERS, 512)]);
  let left = 1;
  const spend = (cost: number): boolean => cost === 0 || left-- > 0;
  const passed = scanner.scan(bytes, spend);
  assert.equal(passed, bytes.length - 512);
  assert.ok(scanner.isWaiting);
  assert.equal(scanner.scan(bytes.subarray(passed), spend), 0);
  left = 1;
  assert.equal(scanner.scan(bytes.subarray(passed), spend), bytes.length - passed);
  assert.ok(!scanner.isWaiting);
});
