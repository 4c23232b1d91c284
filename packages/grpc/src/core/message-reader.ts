/** Finds the messages in the data of one stream: a flag for compression, a length, and the bytes. */
import { NOTHING } from "../wire/frames.ts";

export const PREFIX_BYTES = 5;

/** Its methods may pause the reader, resume it, or end its stream. */
export interface MessageSink {
  /**
   * Asked at the prefix of each message, before any memory is taken for it. After false, the reader is
   * paused, and asks again when it is resumed. `isWhole`: all of the message has arrived already.
   */
  reserve(bytes: number, isWhole: boolean): boolean;
  /** The bytes are never overwritten. */
  message(bytes: Uint8Array, isCompressed: boolean): void;
}

export class MessageReader {
  /** The number of messages so far. */
  count = 0;
  /** The data is the body of plain HTTP, and each piece of it counts as a message. */
  isPlain = false;
  #sink: MessageSink | undefined;
  #isPaused = true;
  #isReading = false;
  /** What has arrived while paused. It is copied, because a view would keep a whole chunk alive. */
  #backlog: Uint8Array = NOTHING;
  #backlogStart = 0;
  #backlogEnd = 0;
  #prefixBytes = 0;
  #isCompressed = false;
  #length = 0;
  #isReserved = false;
  #begun: Uint8Array | undefined;
  #begunBytes = 0;

  get backlogBytes(): number {
    return this.#backlogEnd - this.#backlogStart;
  }

  /** What the message that has been reserved still lacks. */
  get missingBytes(): number {
    return this.#isReserved ? this.#length - this.#begunBytes : 0;
  }

  get isWithinMessage(): boolean {
    return this.#prefixBytes > 0;
  }

  /** Whether the sink has been given all that it can get, and takes more. */
  get isDrained(): boolean {
    return !this.#isPaused && !this.#isReading && this.backlogBytes === 0;
  }

  listen(sink: MessageSink): void {
    this.#sink = sink;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = this.#sink === undefined;
    if (this.#isReading) return;
    const backlog = this.#backlog;
    const at = this.#read(backlog, this.#backlogStart, this.#backlogEnd);
    if (backlog === this.#backlog && at < this.#backlogEnd) this.#backlogStart = at;
    else this.#dropBacklog();
    // The limit of the session counts only unread bytes, so a few of them must not keep a large buffer.
    if (4 * this.backlogBytes < this.#backlog.length) this.#moveBacklog(this.backlogBytes);
  }

  /** Drops all that is buffered. The sink hears nothing more. */
  stop(): void {
    this.#sink = undefined;
    this.#isPaused = true;
    this.#isReserved = false;
    this.#begun = undefined;
    this.#dropBacklog();
  }

  /** Must not be called after `stop`. */
  push(bytes: Uint8Array, start: number, end: number): void {
    const hadSink = this.#sink !== undefined;
    const at = this.#isPaused ? start : this.#read(bytes, start, end);
    const isStopped = hadSink && this.#sink === undefined;
    if (at === end || isStopped) return;
    if (this.#backlogEnd + end - at > this.#backlog.length)
      this.#moveBacklog(capacityFor(this.backlogBytes + end - at));
    this.#backlog.set(bytes.subarray(at, end), this.#backlogEnd);
    this.#backlogEnd += end - at;
  }

  #moveBacklog(capacityBytes: number): void {
    const moved = new Uint8Array(capacityBytes);
    moved.set(this.#backlog.subarray(this.#backlogStart, this.#backlogEnd));
    this.#backlogEnd = this.backlogBytes;
    this.#backlogStart = 0;
    this.#backlog = moved;
  }

  #dropBacklog(): void {
    this.#backlog = NOTHING;
    this.#backlogStart = 0;
    this.#backlogEnd = 0;
  }

  /** Returns how far it has read. */
  #read(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    this.#isReading = true;
    if (this.isPlain && !this.#isPaused && at < end) {
      at = end;
      this.#finish(bytes.subarray(start, end));
    }
    while (!this.#isPaused && !this.isPlain) {
      while (this.#prefixBytes < PREFIX_BYTES && at < end) {
        const byte = bytes[at++] as number;
        if (this.#prefixBytes++ === 0) this.#isCompressed = byte !== 0;
        else this.#length = this.#length * 256 + byte;
      }
      if (this.#prefixBytes < PREFIX_BYTES) break;
      const length = this.#length;
      const isWhole = this.#begunBytes === 0 && end - at >= length;
      this.#isReserved ||=
        this.#sink?.reserve(length, isWhole) === true && this.#sink !== undefined;
      if (!this.#isReserved) this.#isPaused = true;
      if (this.#isPaused || (at === end && !isWhole)) break;
      const part = bytes.subarray(at, Math.min(end, at + length - this.#begunBytes));
      at += part.length;
      if (!isWhole) {
        this.#begun ??= new Uint8Array(length);
        this.#begun.set(part, this.#begunBytes);
        this.#begunBytes += part.length;
        if (this.#begunBytes < length) break;
      }
      this.#finish(this.#begun ?? part);
    }
    this.#isReading = false;
    return at;
  }

  #finish(message: Uint8Array): void {
    this.#prefixBytes = 0;
    this.#length = 0;
    this.#isReserved = false;
    this.#begun = undefined;
    this.#begunBytes = 0;
    this.count++;
    this.#sink?.message(message, this.#isCompressed);
  }
}

/** A power of two, so that a full window takes no more memory than it counts for. */
function capacityFor(bytes: number): number {
  return 2 ** (32 - Math.clz32(bytes));
}
