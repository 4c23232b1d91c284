/** Frames as a peer would write and read them, without the code under test. */
import { END_HEADERS, HEADERS, PREFACE, SETTINGS } from "../src/wire/frames.ts";
import { headOf } from "./loopback.ts";

export interface RawFrame {
  type: number;
  flags: number;
  id: number;
  payload: Buffer;
}

export function frame(type: number, flags: number, id: number, ...parts: Uint8Array[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(9), ...parts]);
  bytes.writeUIntBE(bytes.length - 9, 0, 3);
  bytes.writeUInt8(type, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(id, 5);
  return bytes;
}

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export const setting = (id: number, value: number): Buffer =>
  frame(SETTINGS, 0, 0, Uint8Array.of(0, id), u32(value));

/** What a client sends first. */
export const HELLO: Buffer = Buffer.concat([PREFACE, frame(SETTINGS, 0, 0)]);

/** The whole frames in the bytes, after the preface if there is one. */
export function framesIn(bytes: Buffer): RawFrame[] {
  const frames: RawFrame[] = [];
  let at = bytes.subarray(0, PREFACE.length).equals(PREFACE) ? PREFACE.length : 0;
  while (at + 9 <= bytes.length) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    if (end > bytes.length) break;
    const [type, flags] = [bytes.readUInt8(at + 3), bytes.readUInt8(at + 4)];
    frames.push({
      type,
      flags,
      id: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return frames;
}

export const request = (id: number, path = "/echo"): Buffer =>
  frame(HEADERS, END_HEADERS, id, headOf(path));

/** The frames for the stream ids 1, 3, 5 and so on. */
export function forStreams(count: number, make: (id: number) => Uint8Array[]): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, at) => make(2 * at + 1)).flat());
}
