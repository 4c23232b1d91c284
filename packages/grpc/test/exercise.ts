/** Feeds a sample to a session whose user acts at random, and checks what must hold for any input. */
import assert from "node:assert/strict";
import { createSeededRng, nextInteger } from "@caucus/base";
import { Session } from "../src/core/session.ts";
import type { CallStream, StreamListener } from "../src/core/stream.ts";
import * as H2 from "../src/wire/frames.ts";
import { HEADER_BYTES_MAX, type Headers } from "../src/wire/hpack.ts";
import { headOf } from "./loopback.ts";
import { framesIn } from "./raw-frames.ts";
import type { Sample } from "./samples.ts";

const STREAMS_MAX = 6;
const LARGE = new Uint8Array(70_000);

class User {
  readonly events: unknown[] = [];
  readonly streams: CallStream[] = [];
  /** Streams that have not been told of their end, and messages that have not been told of theirs. */
  readonly pending = new Set<object>();
  readonly below: (bound: number) => number;

  constructor(seed: number) {
    const rng = createSeededRng(seed);
    this.below = (bound) => nextInteger(rng, bound);
  }

  adopt(stream: CallStream | undefined): void {
    if (stream === undefined) return;
    assert.ok(this.streams.filter(({ isOpen }) => isOpen).length < STREAMS_MAX, "F11: calls");
    this.pending.add(stream);
    stream.listen(this.#listener(stream, this.streams.push(stream)));
    this.act(stream);
  }

  heard(headers: Headers | undefined): void {
    const fields = [...(headers ?? [])];
    assert.ok(fields.flat().join("").length <= HEADER_BYTES_MAX, "F7: the size of headers");
    assert.doesNotMatch(fields.join(), /[\0\r\n]/);
    this.events.push(fields);
  }

  act(stream: CallStream | undefined): void {
    const choice = this.below(24);
    if (stream === undefined) return;
    if (choice === 0) stream.reset();
    else if (choice === 1) stream.finish();
    else if (choice === 2) stream.open();
    else if (choice < 5) stream.pause();
    else if (choice < 11) stream.resume();
    else if (choice < 15) {
      const message = [LARGE.subarray(0, [0, 3, 3, 40, 5_000, LARGE.length][this.below(6)])];
      this.pending.add(message);
      stream.send(message, {
        taken: (isSent) => {
          assert.ok(this.pending.delete(message), "a message is taken once");
          this.events.push(isSent);
        },
      });
    }
  }

  #listener(stream: CallStream, number: number): StreamListener {
    let reserved: number | undefined;
    let hasEnded = false;
    const hear = (...event: unknown[]) => {
      assert.ok(this.pending.has(stream) && !hasEnded, `${event[0]} comes after the end`);
      this.events.push([number, ...event]);
      this.act(this.below(8) === 0 ? this.streams[this.below(this.streams.length)] : stream);
    };
    return {
      opened: (headers) => {
        this.heard(headers);
        hear("opened");
      },
      reserve: (bytes, isWhole) => {
        assert.equal(reserved, undefined, "F10: a message is reserved once");
        hear("reserve", bytes, isWhole);
        if (bytes <= 200_000 && this.below(8) > 0) reserved = bytes;
        return reserved !== undefined;
      },
      message: (bytes, isCompressed) => {
        assert.equal(bytes.length, reserved, "F10: a message has been reserved");
        reserved = undefined;
        hear("message", Buffer.from(bytes), isCompressed);
      },
      ended: (trailers, isWithinMessage) => {
        this.heard(trailers);
        hear("ended", isWithinMessage);
        hasEnded = true;
      },
      closed: (code) => {
        assert.ok(this.pending.delete(stream), "a stream is closed once");
        assert.equal(stream.unsentBytes, 0, "F12: a closed stream holds nothing");
        this.events.push([number, "closed", code]);
      },
    };
  }
}

/** Returns all that the user has heard, and the output. No chunk is longer than `chunkBytes` says. */
export function exercise(sample: Sample, chunkBytes: () => number = () => Infinity): unknown[] {
  const { bytes, isClient } = sample;
  const user = new User(sample.seed);
  const accept = (stream: CallStream, headers: Headers) => {
    user.heard(headers);
    user.adopt(stream);
  };
  const backlogBytesMax = user.below(4) === 0 ? 200 : 1e6;
  const options = { streamsMax: STREAMS_MAX, backlogBytesMax };
  let isAwake = false;
  const session = new Session(isClient ? options : { ...options, accept }, () => (isAwake = true));
  const output: Uint8Array[] = [];
  const flush = () => {
    assert.ok(isAwake || !session.hasOutput, "output wakes the driver");
    output.push(...session.takeOutput(20_000));
    isAwake = session.hasOutput;
    session.tell();
  };
  const open = () => session.streamCount < STREAMS_MAX && user.adopt(session.open(headOf("/a")));
  for (let count = 0; isClient && count < 4; count++) open();
  // The user acts at places that depend on the seed alone, and not on the chunks.
  for (let at = 0; at < bytes.length; ) {
    const end = Math.min(bytes.length, at + 1 + user.below(60 + bytes.length / 4));
    while (at < end) {
      const work = session.receive(bytes.subarray(at, Math.min(end, at + chunkBytes())), 8);
      assert.ok(work.bytes > 0 && work.calls < 8 + 17, "F5: the cost of one read");
      at += work.bytes;
    }
    const choice = user.below(64);
    if (choice === 0) session.drain();
    else if (choice === 1) session.ping();
    else if (choice < 8 && isClient) open();
    else if (choice < 40) flush();
    user.act(user.streams[user.below(user.streams.length)]);
  }
  flush();
  session.abort();
  flush();
  assert.ok(session.isDone && user.pending.size === 0, "everything ends with the connection");
  const sent = Buffer.concat(output);
  checkOutput(sent, isClient);
  return [...user.events, session.failure, sent];
}

/** RFC 9113 §5.1: a stream begins with headers, and has no data or headers after its end. */
function checkOutput(sent: Buffer, isClient: boolean): void {
  const states = new Map<number, "open" | "ended" | "reset">();
  let bytes = isClient ? H2.PREFACE.length : 0;
  let lastId = H2.U31_MAX;
  for (const { flags, id, payload, type } of framesIn(sent)) {
    const state = states.get(id);
    bytes += 9 + payload.length;
    assert.ok(payload.length <= H2.PAYLOAD_BYTES_MAX && state !== "reset");
    if (type === H2.DATA) assert.equal(state, "open");
    if (type === H2.HEADERS) assert.notEqual(state, "ended");
    if (type <= H2.HEADERS) states.set(id, flags & H2.END_STREAM ? "ended" : "open");
    if (type === H2.RST_STREAM) states.set(id, "reset");
    if (type === H2.WINDOW_UPDATE) assert.ok(payload.readInt32BE() > 0);
    if (type === H2.GOAWAY) lastId = Math.min(lastId, payload.readUInt32BE());
  }
  assert.equal(bytes, sent.length, "the output consists of whole frames");
  assert.ok(isClient || [...states.keys()].every((id) => id <= lastId), "F14: the last id");
}
