/** What a session answers to frames that no correct peer sends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Session } from "../src/core/session.ts";
import { statusIn } from "../src/index.ts";
import * as H2 from "../src/wire/frames.ts";
import { encodeHeaders, HeaderDecoder, type Headers } from "../src/wire/hpack.ts";
import { RESPONSE_HEAD } from "../src/wire/metadata.ts";
import { echo, headOf, outcomeOf } from "./loopback.ts";
import { frame, request, setting, u32 } from "./raw-frames.ts";
import { feed, greeted } from "./sessions.ts";

const { ERRORS } = H2;
const zeros = (length: number) => Buffer.alloc(length);
const times = (count: number, bytes: Buffer): Buffer[] => Array(count).fill(bytes);
const begun = frame(H2.HEADERS, 0, 3);
const widest = (id: number) => frame(H2.WINDOW_UPDATE, 0, id, u32(2 ** 31 - 1 - 65_535));

/** Stream 1 is open when these arrive. */
const OF_CONNECTION: [string, number, ...Buffer[]][] = [
  ["F4: a frame above 16 KiB", ERRORS.frameSize, frame(H2.DATA, 0, 1, zeros(16_385))],
  ["F4: data on stream 0", ERRORS.protocol, frame(H2.DATA, 0, 0)],
  ["F4: data on an idle stream", ERRORS.protocol, frame(H2.DATA, 0, 3)],
  ["F4: padding beyond its frame", ERRORS.protocol, frame(H2.DATA, H2.PADDED, 1, Buffer.of(1))],
  ["F4: a call with an even id", ERRORS.protocol, request(2)],
  ["F4: a cut-off priority", ERRORS.protocol, frame(H2.HEADERS, H2.HAS_PRIORITY, 3, zeros(4))],
  ["F4: a ping within headers", ERRORS.protocol, begun, frame(H2.PING, 0, 0, zeros(8))],
  ["F4: another stream's CONTINUATION", ERRORS.protocol, begun, frame(H2.CONTINUATION, 4, 1)],
  ["F4: CONTINUATION of nothing", ERRORS.protocol, frame(H2.CONTINUATION, 4, 1)],
  ["F4: a reset of an idle stream", ERRORS.protocol, frame(H2.RST_STREAM, 0, 3, u32(8))],
  ["F4: a short reset", ERRORS.frameSize, frame(H2.RST_STREAM, 0, 1, zeros(3))],
  ["F4: a short ping", ERRORS.frameSize, frame(H2.PING, 0, 0, zeros(7))],
  ["F4: a short GOAWAY", ERRORS.frameSize, frame(H2.GOAWAY, 0, 0, zeros(7))],
  ["F4: a short priority", ERRORS.frameSize, frame(H2.PRIORITY, 0, 1, zeros(4))],
  ["F4: a short setting", ERRORS.frameSize, frame(H2.SETTINGS, 0, 0, zeros(5))],
  ["F4: an acknowledgement with settings", ERRORS.frameSize, frame(H2.SETTINGS, 1, 0, zeros(6))],
  ["F4: a ping on a stream", ERRORS.protocol, frame(H2.PING, 0, 1, zeros(8))],
  ["F4: a push", ERRORS.protocol, frame(H2.PUSH_PROMISE, 4, 1, u32(2))],
  ["F4: a frame size below 16 KiB", ERRORS.protocol, setting(5, 16_383)],
  ["F4: a first window of 2 GiB", ERRORS.flowControl, setting(4, 2 ** 31)],
  ["F4: a setting that overflows a window", ERRORS.flowControl, widest(1), setting(4, 65_536)],
  ["F4: an overflow of its window", ERRORS.flowControl, widest(0), widest(0)],
  ["F4: an update by nothing", ERRORS.protocol, frame(H2.WINDOW_UPDATE, 0, 0, u32(0))],
  ["F4: an unknown index", ERRORS.compression, frame(H2.HEADERS, 4, 3, Buffer.of(0xf0))],
  [
    "F7: a block of 65 empty frames",
    ERRORS.enhanceYourCalm,
    begun,
    ...times(64, frame(H2.CONTINUATION, 0, 3)),
  ],
  [
    "F7: a block above 64 KiB",
    ERRORS.enhanceYourCalm,
    begun,
    ...times(5, frame(H2.CONTINUATION, 0, 3, zeros(13_108))),
  ],
];

test("F4: a call with an id below the last ends the connection", () => {
  const last = feed(greeted({ accept: echo }), request(5), request(3)).at(-1);
  assert.equal(last?.type, H2.GOAWAY);
  assert.deepEqual(last.payload.subarray(0, 8), Buffer.concat([u32(5), u32(ERRORS.protocol)]));
});

for (const [name, code, ...frames] of OF_CONNECTION) {
  test(`${name} ends the connection, and GOAWAY names the call that was dispatched`, () => {
    const server = greeted({ accept: echo });
    const last = feed(server, request(1), ...frames, request(5)).at(-1);
    assert.equal(last?.type, H2.GOAWAY);
    assert.deepEqual(last.payload.subarray(0, 8), Buffer.concat([u32(1), u32(code)]));
    assert.ok(server.isDone);
  });
}

test("F4: a connection must begin with the preface and SETTINGS", () => {
  for (const start of [[Buffer.from("GET / HTTP/1.1\r\n")], [H2.PREFACE, request(1)]]) {
    const server = new Session({ accept: () => assert.fail("dispatched") }, () => {});
    assert.equal(
      feed(server, ...start)
        .at(-1)
        ?.payload.readUInt32BE(4),
      ERRORS.protocol,
    );
  }
});

/** Stream 1 is open, and nobody reads it. */
const OF_STREAM: [string, number, ...Buffer[]][] = [
  ["data beyond the window", ERRORS.flowControl, ...times(4, frame(H2.DATA, 0, 1, zeros(16_384)))],
  ["data after the end", ERRORS.streamClosed, frame(H2.DATA, 1, 1), frame(H2.DATA, 0, 1)],
  ["headers after the end", ERRORS.streamClosed, frame(H2.DATA, 1, 1), request(1)],
  ["a second head", ERRORS.protocol, request(1)],
  ["malformed trailers", ERRORS.protocol, frame(H2.HEADERS, 5, 1, encodeHeaders({ A: "" }))],
  ["an update by nothing", ERRORS.protocol, frame(H2.WINDOW_UPDATE, 0, 1, u32(0))],
  ["an overflow of its window", ERRORS.flowControl, widest(1), widest(1)],
];

for (const [name, code, ...frames] of OF_STREAM) {
  test(`F4: a stream is reset once for ${name}, and the connection goes on`, () => {
    const server = greeted({ accept() {} });
    const answer = feed(server, request(1), ...frames, ...frames, frame(99, 0, 1), request(3));
    assert.deepEqual(answer, [{ type: H2.RST_STREAM, flags: 0, id: 1, payload: u32(code) }]);
    assert.equal(server.streamCount, 1);
  });
}

test("F7: headers that expand to 64 MB get a status, and the table stays in step", () => {
  const sizes: unknown[] = [];
  const server = greeted({ accept: (_, headers) => sizes.push(headers.get("a")?.length) });
  const field = Buffer.concat([Buffer.from("4001617fa11e", "hex"), Buffer.alloc(4_000, "x")]);
  const [answer] = feed(
    server,
    frame(H2.HEADERS, 0, 1, headOf("/echo"), field),
    frame(H2.CONTINUATION, 4, 1, Buffer.alloc(16_000, 0xbe)),
    frame(H2.HEADERS, 4, 3, headOf("/echo"), Buffer.of(0xbe)),
  );
  assert.equal(statusIn(new HeaderDecoder().decode(answer?.payload as Buffer) as Headers)?.code, 8);
  assert.deepEqual(sizes, [4_000]);
});

test("F14: a client believes no refusal of a call whose answer has begun", () => {
  const refusals = [
    [1, 3].map((id) => frame(H2.RST_STREAM, 0, id, u32(ERRORS.refusedStream))),
    [frame(H2.GOAWAY, 0, 0, u32(0), u32(0))],
  ];
  for (const refusal of refusals) {
    const client = greeted({});
    const outcomes = [1, 3].map(() => outcomeOf(client.open(headOf("/echo"))));
    feed(client, frame(H2.HEADERS, 4, 1, RESPONSE_HEAD), ...refusal);
    assert.deepEqual(
      outcomes.map(({ code }) => code),
      [ERRORS.protocol, ERRORS.refusedStream],
    );
  }
});
