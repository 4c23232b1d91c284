import {
  ConnectionError,
  ERRORS,
  FRAME_HEAD_BYTES,
  NOTHING,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  U31_MAX,
  u32At,
} from "./frames.ts";

/** One frame. Its payload lies from `start` to `end` in `bytes`, which are never overwritten. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Finds the frames in the bytes of a connection. Only a frame that arrives in parts is copied. */
export class FrameReader {
  /** Where the last call of `next` has stopped in its chunk. */
  at = 0;
  #prefaceAt: number;
  #begun: Uint8Array = NOTHING;
  #begunBytes = 0;

  constructor(expectsPreface: boolean) {
    this.#prefaceAt = expectsPreface ? 0 : PREFACE.length;
  }

  /** Reads on from `at`. Undefined if the chunk ends first. @throws ConnectionError */
  next(chunk: Uint8Array): Frame | undefined {
    while (this.#prefaceAt < PREFACE.length && this.at < chunk.length) {
      if (chunk[this.at++] !== PREFACE[this.#prefaceAt++])
        throw new ConnectionError(ERRORS.protocol, "this is not the preface of HTTP/2");
    }
    const { at } = this;
    if (this.#begunBytes === 0 && at + FRAME_HEAD_BYTES <= chunk.length) {
      const end = at + sizeAt(chunk, at);
      if (end <= chunk.length) {
        this.at = end;
        return frameAt(chunk, at, end);
      }
    }
    return at < chunk.length ? this.#gather(chunk) : undefined;
  }

  #gather(chunk: Uint8Array): Frame | undefined {
    if (this.#begunBytes < FRAME_HEAD_BYTES) {
      if (this.#begunBytes === 0) this.#begun = new Uint8Array(FRAME_HEAD_BYTES);
      if (!this.#fill(chunk)) return undefined;
      const head = this.#begun;
      this.#begun = new Uint8Array(sizeAt(head, 0));
      this.#begun.set(head);
    }
    if (!this.#fill(chunk)) return undefined;
    const whole = this.#begun;
    this.#begun = NOTHING;
    this.#begunBytes = 0;
    return frameAt(whole, 0, whole.length);
  }

  /** Returns whether the buffer is full. */
  #fill(chunk: Uint8Array): boolean {
    const part = chunk.subarray(this.at, this.at + this.#begun.length - this.#begunBytes);
    this.#begun.set(part, this.#begunBytes);
    this.#begunBytes += part.length;
    this.at += part.length;
    return this.#begunBytes === this.#begun.length;
  }
}

function sizeAt(bytes: Uint8Array, at: number): number {
  const length = u32At(bytes, at) >>> 8;
  if (length <= PAYLOAD_BYTES_MAX) return FRAME_HEAD_BYTES + length;
  throw new ConnectionError(ERRORS.frameSize, `a frame has more than ${PAYLOAD_BYTES_MAX} bytes`);
}

function frameAt(bytes: Uint8Array, at: number, end: number): Frame {
  const id = u32At(bytes, at + 5) & U31_MAX;
  const type = bytes[at + 3] as number;
  return { type, flags: bytes[at + 4] as number, id, bytes, start: at + FRAME_HEAD_BYTES, end };
}
