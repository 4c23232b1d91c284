import assert from "node:assert/strict";
import { test } from "node:test";
import { closingFrame, FrameProgress } from "./frame-progress.ts";

/** Frames with each form of length. */
const FRAMES: readonly Buffer[] = [
  Buffer.from([0x81, 0]),
  Buffer.concat([Buffer.from([0x81, 125]), Buffer.alloc(125, 0x88)]),
  Buffer.concat([Buffer.from([0x01, 126, 1, 2]), Buffer.alloc(258, 0x88)]),
  Buffer.concat([Buffer.from([0x80, 127, 0, 0, 0, 0, 0, 1, 0, 1]), Buffer.alloc(65_537, 0x88)]),
];

test("the end of each frame is found, however its bytes arrive", () => {
  const bytes = Buffer.concat(FRAMES);
  const ends = FRAMES.map((_, place) => Buffer.concat(FRAMES.slice(0, place + 1)).length);
  for (const pieceBytes of [1, 3, 1_000, bytes.length]) {
    const progress = new FrameProgress();
    const found: number[] = [];
    for (let at = 0; at < bytes.length; ) {
      at += progress.pass(bytes.subarray(at, at + pieceBytes));
      if (progress.isBetweenFrames) found.push(at);
    }
    assert.deepEqual(found, ends, `pieces of ${pieceBytes} bytes`);
    assert.equal(progress.hasClosed, false);
    progress.pass(closingFrame(1001, "bye"));
    assert.equal(progress.hasClosed, true);
  }
});
