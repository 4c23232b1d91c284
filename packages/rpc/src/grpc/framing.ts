/** The messages of a call between nodes. */
import type { Readable } from "node:stream";
import { CaucusError } from "@caucus/base";
import { type FramingRules, GrpcFraming, PREFIX_BYTES, prefixed } from "@caucus/base/grpc-framing";

const NOTHING: Buffer = Buffer.alloc(0);

/** One message, made of `head` and `body`. */
export function framed(body: Uint8Array, head: Uint8Array = NOTHING): Buffer {
  const length = head.length + body.length;
  const message = prefixed(length, length);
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

const RULES: FramingRules = {
  growthMax: 4,
  compressed: () => new CaucusError("unsupported", "compressed messages are not read"),
  tooLarge,
};

export interface MessageSink<Message> {
  decode(bytes: Buffer): Message;
  /** No further message is passed on while the stream is paused. */
  take(message: Message): void;
  /** What the stream brings afterwards is dropped. */
  fail(error: CaucusError): void;
}

/** Reads the messages of a stream. */
export class MessageReader<Message> {
  readonly #stream: Readable;
  readonly #framing: GrpcFraming;
  readonly #sink: MessageSink<Message>;
  #isStopped: boolean = false;

  constructor(stream: Readable, bytesMax: number, sink: MessageSink<Message>) {
    this.#stream = stream;
    this.#framing = new GrpcFraming(bytesMax, RULES);
    this.#sink = sink;
    stream.on("data", (chunk: Buffer) => this.#read(chunk));
  }

  stop(): void {
    this.#isStopped = true;
    this.#framing.clear();
  }

  #read(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.#isStopped; ) {
      if (at > 0 && this.#stream.isPaused()) {
        this.#stream.unshift(chunk.subarray(at));
        return;
      }
      try {
        at = this.#framing.push(chunk, at);
      } catch (thrown) {
        this.#fail(CaucusError.from(thrown));
      }
      const bytes = this.#framing.take();
      if (bytes !== undefined) this.#pass(bytes);
    }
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
