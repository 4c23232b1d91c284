/**
 * The released subpath `./grpc-framing`, which Caucus itself does not use: gRPC's messages on a stream
 * of HTTP/2, each with a flag for compression, the length, and the bytes.
 */

export const PREFIX_BYTES = 5;
const NOTHING: Buffer = Buffer.alloc(0);

/** The prefix of a message of `length` bytes, and `room` bytes after it that the caller must fill. */
export function prefixed(length: number, room: number): Buffer {
  const message = Buffer.allocUnsafe(PREFIX_BYTES + room);
  message[0] = 0;
  message.writeUInt32BE(length, 1);
  return message;
}

export interface FramingRules {
  /** How many times the size of what has arrived a buffer may have, whatever was announced. */
  readonly growthMax: number;
  compressed(): Error;
  tooLarge(bytesMax: number, length: number): Error;
}

/** Finds the messages in the bytes of a stream. One that arrives in one piece is not copied. */
export class GrpcFraming {
  readonly #bytesMax: number;
  readonly #rules: FramingRules;
  /** The beginning of a message, with its prefix. */
  #begun: Buffer = NOTHING;
  #begunBytes = 0;
  #message: Buffer | undefined;

  constructor(bytesMax: number, rules: FramingRules) {
    this.#bytesMax = bytesMax;
    this.#rules = rules;
  }

  /** The size of the message that is arriving, as far as that is known. */
  get expectedBytes(): number {
    return this.#begunBytes < PREFIX_BYTES ? this.#begunBytes : this.#begun.readUInt32BE(1);
  }

  /** Reads from `at`, up to the end of a message at most, and returns how far. Throws by the rules. */
  push(chunk: Buffer, at: number = 0): number {
    if (this.#begunBytes === 0) {
      const end = at + this.#sizeAt(chunk, at, chunk.length);
      if (end <= chunk.length) {
        this.#message = chunk.subarray(at + PREFIX_BYTES, end);
        return end;
      }
    }
    const wanted = this.#sizeAt(this.#begun, 0, this.#begunBytes);
    const length = Math.min(wanted, this.#begunBytes + chunk.length - at);
    if (length > this.#begun.length) {
      const larger = Buffer.allocUnsafe(Math.min(wanted, this.#rules.growthMax * length));
      this.#begun.copy(larger, 0, 0, this.#begunBytes);
      this.#begun = larger;
    }
    const end = at + chunk.copy(this.#begun, this.#begunBytes, at, at + length - this.#begunBytes);
    this.#begunBytes = length;
    if (length === this.#sizeAt(this.#begun, 0, length)) {
      this.#message = this.#begun.subarray(PREFIX_BYTES);
      this.clear();
    }
    return end;
  }

  /** The message that the last `push` has completed, if any. */
  take(): Buffer | undefined {
    const message = this.#message;
    this.#message = undefined;
    return message;
  }

  /** Forgets the message that is arriving. */
  clear(): void {
    this.#begun = NOTHING;
    this.#begunBytes = 0;
  }

  /** The size of the message at `at` with its prefix, as far as the bytes before `end` tell. */
  #sizeAt(bytes: Buffer, at: number, end: number): number {
    if (end - at < PREFIX_BYTES) return PREFIX_BYTES;
    if (bytes[at] !== 0) throw this.#rules.compressed();
    const length = bytes.readUInt32BE(at + 1);
    if (length > this.#bytesMax) throw this.#rules.tooLarge(this.#bytesMax, length);
    return PREFIX_BYTES + length;
  }
}
