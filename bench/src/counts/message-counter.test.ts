import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageCounter } from "./message-counter.ts";

test("messages are counted across frames, streams and writes", () => {
  const frames = [
    "000000 04 00 00000000",
    "000003 00 00 00000001 000000",
    "00000b 00 00 00000003 0000000001ff 0000000000",
    "000001 01 04 00000003 88",
    "000004 00 00 00000001 0002ffff",
  ];
  const bytes = Buffer.from(frames.join("").replaceAll(" ", ""), "hex");
  for (let cut = 4; cut < bytes.length; cut++) {
    const totals = { frames: 0, frameBytes: 0 };
    const counter = MessageCounter.for(bytes.subarray(0, cut), totals);
    counter?.add(bytes.subarray(0, cut));
    counter?.add(bytes.subarray(cut));
    assert.deepEqual(totals, { frames: 3, frameBytes: 18 });
  }
  assert.equal(
    MessageCounter.for(Buffer.from("HTTP/1.1"), { frames: 0, frameBytes: 0 }),
    undefined,
  );
});
