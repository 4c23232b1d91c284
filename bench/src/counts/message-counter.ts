const PREFACE_BYTES = 24;
const HEAD_BYTES = 9;
const PREFIX_BYTES = 5;
const [DATA, SETTINGS] = [0, 4];

export interface MessageTotals {
  frames: number;
  frameBytes: number;
}

/** Counts the gRPC messages in what one side of a connection writes, and their bytes. */
export class MessageCounter {
  readonly #totals: MessageTotals;
  /** How many of the bytes to come are of no interest: the preface, or a frame without data. */
  #skipped: number;
  /** The head of the frame that is being read. */
  readonly #head: Buffer = Buffer.alloc(HEAD_BYTES);
  #headBytes = 0;
  #dataLeft = 0;
  /** For each stream that is within a message: its prefix so far, and the bytes that it still lacks. */
  readonly #streams = new Map<number, { prefixBytes: number; left: number }>();

  private constructor(totals: MessageTotals, skipped: number) {
    this.#totals = totals;
    this.#skipped = skipped;
  }

  /** Undefined unless this first write of a socket begins HTTP/2. */
  static for(first: Uint8Array | string, totals: MessageTotals): MessageCounter | undefined {
    if (typeof first === "string") return undefined;
    if (Buffer.from(first.subarray(0, 4)).toString() === "PRI ")
      return new MessageCounter(totals, PREFACE_BYTES);
    return first[0] === 0 && first[3] === SETTINGS ? new MessageCounter(totals, 0) : undefined;
  }

  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const most = bytes.length - at;
      if (this.#skipped > 0) {
        at += Math.min(most, this.#skipped);
        this.#skipped -= Math.min(most, this.#skipped);
      } else if (this.#dataLeft > 0) {
        const taken = this.#takeData(bytes[at] as number, Math.min(most, this.#dataLeft));
        this.#totals.frameBytes += taken;
        this.#dataLeft -= taken;
        at += taken;
      } else this.#takeHead(bytes[at++] as number);
    }
  }

  #takeHead(byte: number): void {
    this.#head[this.#headBytes++] = byte;
    if (this.#headBytes < HEAD_BYTES) return;
    this.#headBytes = 0;
    if (this.#head[3] === DATA) this.#dataLeft = this.#head.readUIntBE(0, 3);
    else this.#skipped = this.#head.readUIntBE(0, 3);
  }

  /** Takes one byte of a prefix, or up to `most` bytes of a message. Returns how many. */
  #takeData(byte: number, most: number): number {
    const id = this.#head.readUInt32BE(5);
    const message = this.#streams.get(id) ?? { prefixBytes: 0, left: 0 };
    const taken = message.prefixBytes < PREFIX_BYTES ? 1 : Math.min(most, message.left);
    if (message.prefixBytes === PREFIX_BYTES) message.left -= taken;
    else if (message.prefixBytes++ === 0) this.#totals.frames++;
    else message.left = 256 * message.left + byte;
    if (message.prefixBytes === PREFIX_BYTES && message.left === 0) this.#streams.delete(id);
    else this.#streams.set(id, message);
    return taken;
  }
}
