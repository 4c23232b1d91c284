/** gRPC's messages on a stream of HTTP/2: a flag for compression, the length, the bytes. */
import type { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";

const PREFIX_BYTES = 5;
const NOTHING: Buffer = Buffer.alloc(0);

/** One message, made of `head` and `body`. */
export function framed(body: Uint8Array, head: Uint8Array = NOTHING): Buffer {
  const message = Buffer.allocUnsafe(PREFIX_BYTES + head.length + body.length);
  message[0] = 0;
  message.writeUInt32BE(head.length + body.length, 1);
  message.set(head, PREFIX_BYTES);
  message.set(body, PREFIX_BYTES + head.length);
  return message;
}

export function isTooLarge(message: Buffer, bytesMax: number): boolean {
  return message.length - PREFIX_BYTES > bytesMax;
}

export function tooLarge(bytesMax: number): CaucusError {
  return new CaucusError("overloaded", `a message exceeds the size limit of ${bytesMax} bytes`);
}

export interface MessageSink<Message> {
  decode(bytes: Buffer): Message;
  /** No further message is passed on while the stream is paused. */
  take(message: Message): void;
  /** What the stream brings afterwards is dropped. */
  fail(error: CaucusError): void;
}

/** Reads the messages of a stream. One that arrives in one piece is not copied. */
export class MessageReader<Message> {
  readonly #stream: Readable;
  readonly #bytesMax: number;
  readonly #sink: MessageSink<Message>;
  /** The beginning of a message, with its prefix. It grows with what arrives, not with what is announced. */
  #begun: Buffer = NOTHING;
  #begunBytes = 0;
  #isStopped: boolean = false;

  constructor(stream: Readable, bytesMax: number, sink: MessageSink<Message>) {
    this.#stream = stream;
    this.#bytesMax = bytesMax;
    this.#sink = sink;
    stream.on("data", (chunk: Buffer) => this.#read(chunk));
  }

  stop(): void {
    this.#isStopped = true;
    this.#begun = NOTHING;
  }

  #read(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.#isStopped; ) {
      if (at > 0 && this.#stream.isPaused()) {
        this.#stream.unshift(chunk.subarray(at));
        return;
      }
      const end = this.#begunBytes === 0 ? at + sizeAt(chunk, at, chunk.length) : Infinity;
      if (end > chunk.length) at += this.#gather(chunk.subarray(at));
      else {
        if (this.#accepts(chunk, at)) this.#pass(chunk.subarray(at + PREFIX_BYTES, end));
        at = end;
      }
    }
  }

  /** Takes bytes up to the end of the prefix, or of the message. Returns how many. */
  #gather(bytes: Buffer): number {
    const wanted = sizeAt(this.#begun, 0, this.#begunBytes);
    const length = Math.min(wanted, this.#begunBytes + bytes.length);
    if (length > this.#begun.length) {
      const larger = Buffer.allocUnsafe(Math.min(wanted, 4 * length));
      this.#begun.copy(larger, 0, 0, this.#begunBytes);
      this.#begun = larger;
    }
    const begun = this.#begun;
    const taken = bytes.copy(begun, this.#begunBytes, 0, length - this.#begunBytes);
    this.#begunBytes = length;
    if (length === PREFIX_BYTES && !this.#accepts(begun, 0)) return taken;
    if (length < sizeAt(begun, 0, length)) return taken;
    this.#begun = NOTHING;
    this.#begunBytes = 0;
    this.#pass(begun.subarray(PREFIX_BYTES));
    return taken;
  }

  #accepts(bytes: Buffer, at: number): boolean {
    if (bytes[at] !== 0) {
      this.#fail(new CaucusError("unsupported", "compressed messages are not read"));
    } else if (bytes.readUInt32BE(at + 1) > this.#bytesMax) this.#fail(tooLarge(this.#bytesMax));
    return !this.#isStopped;
  }

  #pass(bytes: Buffer): void {
    let message: Message;
    try {
      message = this.#sink.decode(bytes);
    } catch (thrown) {
      const why = CaucusError.from(thrown).message;
      this.#fail(new CaucusError("internal", `a message can't be decoded: ${why}`));
      return;
    }
    this.#sink.take(message);
  }

  #fail(error: CaucusError): void {
    this.stop();
    this.#sink.fail(error);
  }
}

/** The size of the message at `at` with its prefix, as far as the bytes before `end` tell. */
function sizeAt(bytes: Buffer, at: number, end: number): number {
  return PREFIX_BYTES + (end - at < PREFIX_BYTES ? 0 : bytes.readUInt32BE(at + 1));
}
