const CLOSE_OPCODE = 8;

/** Follows the frames that a server sends (RFC 6455, section 5.2), without reading what is in them. */
export class FrameProgress {
  /** The bytes of the current frame's head that have passed. */
  #head: number[] = [];
  #bodyBytesLeft = 0;
  #hasClosed = false;

  /** Whether the last byte that has passed was the last one of a frame. */
  get isBetweenFrames(): boolean {
    return this.#head.length === 0 && this.#bodyBytesLeft === 0;
  }

  /** Whether a closing frame has begun to pass. Nothing may follow it. */
  get hasClosed(): boolean {
    return this.#hasClosed;
  }

  /** Lets bytes pass up to the end of the current frame at most, and returns how many. */
  pass(bytes: Uint8Array): number {
    let at = 0;
    while (at < bytes.length) {
      if (this.#bodyBytesLeft === 0) this.#passHead(bytes[at++] ?? 0);
      const taken = Math.min(this.#bodyBytesLeft, bytes.length - at);
      this.#bodyBytesLeft -= taken;
      at += taken;
      if (this.isBetweenFrames) break;
    }
    return at;
  }

  #passHead(byte: number): void {
    this.#head.push(byte);
    const [first = 0, short] = this.#head;
    if (short === undefined) return;
    const lengthBytes = short === 127 ? 8 : short === 126 ? 2 : 0;
    if (this.#head.length < 2 + lengthBytes) return;
    const long = this.#head.slice(2);
    this.#bodyBytesLeft = lengthBytes === 0 ? short : long.reduce((sum, next) => sum * 256 + next);
    this.#hasClosed ||= (first & 15) === CLOSE_OPCODE;
    this.#head = [];
  }
}

/** The frame with which a server closes. `reason` has at most 123 bytes. */
export function closingFrame(code: number, reason: string): Buffer {
  const text = Buffer.from(reason);
  const frame = Buffer.from([128 + CLOSE_OPCODE, 2 + text.length, 0, 0, ...text]);
  frame.writeUInt16BE(code, 2);
  return frame;
}
