import assert from "node:assert/strict";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { frameHead, peerService } from "../messages/service-definitions.ts";
import { framed, MessageReader } from "./framing.ts";

/** Every message pauses the stream for a turn. Returns the messages, and then the error's code. */
async function read(bytes: Buffer, pieceBytes: number): Promise<readonly string[]> {
  const stream = new PassThrough();
  const seen: string[] = [];
  new MessageReader(stream, 300, {
    decode: (message) => (message[0] === 0x21 ? assert.fail() : message.toString()),
    take(message) {
      assert.ok(!stream.isPaused());
      seen.push(message);
      stream.pause();
      setImmediate(() => stream.resume());
    },
    fail: ({ code }) => seen.push(code),
  });
  for (let at = 0; at < bytes.length; at += pieceBytes)
    stream.write(bytes.subarray(at, at + pieceBytes));
  await once(stream.end(), "end");
  return seen;
}

const messagesOf = (...texts: string[]): Buffer =>
  Buffer.concat(texts.map((text) => framed(Buffer.from(text))));

test("messages are the same wherever the stream is cut, and none comes during a pause", async () => {
  const texts = ["", "a", "", "b".repeat(300), "cd", ""];
  for (const pieceBytes of [1, 2, 3, 4, 5, 6, 7, 11, 100, 1_000]) {
    assert.deepEqual(await read(messagesOf(...texts), pieceBytes), texts);
  }
});

test("nothing is read after a message that is compressed, too large or unreadable", async () => {
  for (const [bad, code] of [
    [Buffer.of(1, 0, 0, 0, 1, 97), "unsupported"],
    [messagesOf("b".repeat(301)), "overloaded"],
    [Buffer.of(0, 255, 255, 255, 255), "overloaded"],
    [messagesOf("!"), "internal"],
  ] as const) {
    const bytes = Buffer.concat([messagesOf("a"), bad, messagesOf("z")]);
    for (const pieceBytes of [1, 7, 1_000])
      assert.deepEqual(await read(bytes, pieceBytes), ["a", code]);
  }
});

test("a frame is written as protobuf's library writes it, and read back", () => {
  const { requestDeserialize, requestSerialize } = peerService.Messages;
  for (const length of [1, 127, 128, 16_383, 16_384, 2_097_152]) {
    const frame = new Uint8Array(length).fill(7);
    const usual = requestSerialize({ frame });
    assert.ok(framed(frame, frameHead(frame)).equals(framed(usual)));
    assert.equal(Buffer.compare(requestDeserialize(usual).frame ?? Buffer.of(), frame), 0);
    assert.throws(() => requestDeserialize(usual.subarray(0, -1)));
  }
});
