import { ArrivingMessages } from "./arriving-messages.ts";

/** Length of the preface that a client sends before its first frame (RFC 9113 §3.4). */
const PREFACE_BYTES = 24;

/**
 * Each frame begins with its length (3 bytes), type (1), flags (1) and stream (4): RFC 9113 §4.1.
 */
const HEAD_BYTES = 9;

const DATA = 0;
const HEADERS = 1;
const RST_STREAM = 3;
const WINDOW_UPDATE = 8;
const CONTINUATION = 9;

const END_STREAM = 0x1;
const PADDED = 0x8;

/**
 * Every this many bytes of headers cost as much as one more call, because compressed
 * headers may expand a thousandfold.
 */
const HEADER_BYTES_PER_CALL = 256;

/**
 * Cost of one ping, reset, settings or unknown frame, in calls: ten of them take
 * about as much time as one call.
 */
const CONTROL_COST = 0.1;

interface Frame {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
}

/**
 * Finds the frames in the bytes of an HTTP/2 connection before gRPC processes them. Reads only the
 * frame headers and the lengths of gRPC messages.
 */
export class FrameScanner {
  readonly messages: ArrivingMessages = new ArrivingMessages();
  readonly #head = Buffer.alloc(HEAD_BYTES);
  #headBytes = 0;
  #frame: Frame | undefined;
  /** Number of bytes before the next frame. */
  #toSkip = PREFACE_BYTES;
  /** Cost of a frame that has begun but was not admitted yet. */
  #cost: number | undefined;

  /** Whether a frame is waiting for `spend` to admit it. */
  get isWaiting(): boolean {
    return this.#cost !== undefined;
  }

  /**
   * Returns how many of `bytes` may be passed on. If `spend` returns false for a frame, these are
   * only the bytes before the content of that frame. Scan the rest later: `spend` is then called
   * again for the same frame. Costs are in calls; messages cost nothing.
   */
  scan(bytes: Uint8Array, spend: (cost: number) => boolean): number {
    let at = 0;
    for (;;) {
      if (this.#cost !== undefined && !spend(this.#cost)) return at;
      this.#cost = undefined;
      const skipped = Math.min(this.#toSkip, bytes.length - at);
      if (this.#frame?.type === DATA && skipped > 0) {
        this.messages.take(this.#frame.stream, bytes.subarray(at, at + skipped));
      }
      this.#toSkip -= skipped;
      at += skipped;
      if (this.#toSkip === 0) this.#endFrame();
      const next = bytes[at];
      if (next === undefined) return at;
      at++;
      this.#readHead(next);
    }
  }

  #readHead(byte: number): void {
    this.#head[this.#headBytes++] = byte;
    if (this.#headBytes < HEAD_BYTES) return;
    this.#headBytes = 0;
    const length = this.#head.readUIntBE(0, 3);
    const [type = 0, flags = 0] = this.#head.subarray(3);
    this.#frame = { length, type, flags, stream: this.#head.readUInt32BE(5) % 2 ** 31 };
    this.#cost = costOf(this.#frame);
    this.#toSkip = length;
  }

  #endFrame(): void {
    const frame = this.#frame;
    this.#frame = undefined;
    if (frame === undefined) return;
    const isLast = frame.type === DATA && (frame.flags & END_STREAM) !== 0;
    if (isLast || frame.type === RST_STREAM) this.messages.end(frame.stream);
  }
}

/**
 * Cost in calls. Messages and window updates are free, but padded messages are not,
 * because no member sends padding.
 */
function costOf({ flags, length, type }: Frame): number {
  if (type === WINDOW_UPDATE) return 0;
  if (type === DATA && (flags & PADDED) === 0) return 0;
  const isCall = type === HEADERS || type === CONTINUATION || type === DATA;
  return isCall ? 1 + length / HEADER_BYTES_PER_CALL : CONTROL_COST;
}
