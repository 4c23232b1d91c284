/** The numbers of HTTP/2 (RFC 9113), and the writing of frames. */

export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;

export const END_STREAM = 0x1;
export const ACK = 0x1;
export const END_HEADERS = 0x4;
export const PADDED = 0x8;
export const HAS_PRIORITY = 0x20;

/** The codes of RST_STREAM and GOAWAY. */
export const ERRORS = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

export const FRAME_HEAD_BYTES = 9;
/** The largest payload that every peer takes. Neither side is offered or sent more. */
export const PAYLOAD_BYTES_MAX = 16_384;
/** Every window has this size until a frame says otherwise. */
export const FIRST_WINDOW_BYTES = 65_535;
/** The largest window, and the largest id of a stream. */
export const U31_MAX = 0x7fff_ffff;

export const NOTHING: Uint8Array = new Uint8Array(0);
export const PREFACE: Uint8Array = ascii("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** A fault of the peer after which its connection can't go on. */
export class ConnectionError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

export function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}

export function u32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return (high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0;
}

export function putU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function u32Payload(value: number): Uint8Array {
  const payload = new Uint8Array(4);
  putU32(payload, 0, value);
  return payload;
}

export function goAwayPayload(lastId: number, code: number, reason: string): Uint8Array {
  return Uint8Array.of(...u32Payload(lastId), ...u32Payload(code), ...ascii(reason));
}

/** All that a server sends on a connection which it does not serve. The client may repeat its calls. */
export function refusalOfConnection(reason: string): readonly Uint8Array[] {
  const writer = new FrameWriter();
  writer.frame(SETTINGS, 0, 0, NOTHING);
  writer.frame(GOAWAY, 0, 0, goAwayPayload(0, ERRORS.refusedStream, reason));
  return writer.finish();
}

/** Smaller parts are copied, so that the small answers of one turn are one piece. */
const COPIED_BYTES_MAX = 4_096;
const SLAB_BYTES = 65_536;

/** All writers cut their pieces from one slab, because an allocation costs more than a small call. */
let slab: Uint8Array = NOTHING;
let used = 0;

/** Gathers frames for one write. Call `finish` before another writer is used. */
export class FrameWriter {
  bytes = 0;
  readonly #pieces: Uint8Array[] = [];
  #start: number = used;

  frame(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.head(type, flags, id, payload.length);
    this.put(payload);
  }

  /** The payload must follow by `put`. */
  head(type: number, flags: number, id: number, length: number): void {
    this.#makeRoom(FRAME_HEAD_BYTES);
    putU32(slab, used, (length << 8) | type);
    slab[used + 4] = flags;
    putU32(slab, used + 5, id);
    used += FRAME_HEAD_BYTES;
    this.bytes += FRAME_HEAD_BYTES;
  }

  put(part: Uint8Array): void {
    this.bytes += part.length;
    if (part.length > COPIED_BYTES_MAX) {
      this.#cut();
      this.#pieces.push(part);
      return;
    }
    this.#makeRoom(part.length);
    slab.set(part, used);
    used += part.length;
  }

  finish(): readonly Uint8Array[] {
    this.#cut();
    return this.#pieces;
  }

  #makeRoom(bytes: number): void {
    if (used + bytes <= slab.length) return;
    this.#cut();
    slab = new Uint8Array(SLAB_BYTES);
    used = 0;
    this.#start = 0;
  }

  #cut(): void {
    if (used > this.#start) this.#pieces.push(slab.subarray(this.#start, used));
    this.#start = used;
  }
}
