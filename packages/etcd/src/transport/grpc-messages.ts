/** The requests of one gRPC call. A large one is let in only once it has its memory. */
import { gunzipSync } from "node:zlib";
import type { CallStream, Headers, StreamListener } from "@caucus/grpc";
import { SMALL_BYTES } from "../calls/exchange.ts";
import { Status } from "../calls/status.ts";
import type { MessageSource } from "./request-reader.ts";

/** What the call wants to know of its stream. */
export interface StreamEvents {
  /** Something has come that a waiting read should look at. */
  arrived(): void;
  closed(): void;
}

export class GrpcMessages implements MessageSource, StreamListener {
  expectedBytes = 0;
  isOver = false;
  /** Whether the message that was taken last is compressed. */
  wasCompressed = false;
  readonly #stream: CallStream;
  readonly #bytesMax: number;
  readonly #events: StreamEvents;
  readonly #mayBeCompressed: boolean;
  #message: Buffer | undefined;
  #isCompressed = false;
  /** The size up to which the next message may be received. */
  #allowedBytes: number = SMALL_BYTES;

  constructor(
    stream: CallStream,
    bytesMax: number,
    events: StreamEvents,
    mayBeCompressed: boolean,
  ) {
    this.#mayBeCompressed = mayBeCompressed;
    this.#stream = stream;
    this.#bytesMax = bytesMax;
    this.#events = events;
  }

  get roomBytes(): number {
    return this.#mayBeCompressed ? this.#bytesMax : this.expectedBytes;
  }

  take(): Buffer | undefined {
    const message = this.#message;
    this.#message = undefined;
    this.wasCompressed = this.#isCompressed;
    if (message === undefined && this.expectedBytes > this.#bytesMax)
      throw tooLarge("", this.expectedBytes, this.#bytesMax);
    return message;
  }

  advance(): boolean {
    const { expectedBytes } = this;
    this.#allowedBytes = Math.max(SMALL_BYTES, expectedBytes);
    this.#stream.resume();
    return this.#message !== undefined || this.expectedBytes !== expectedBytes;
  }

  close(): void {
    this.#stream.stopReading();
    this.#message = undefined;
  }

  reserve(bytes: number): boolean {
    if (this.#message !== undefined) return false;
    this.expectedBytes = bytes;
    this.#events.arrived();
    return bytes <= this.#allowedBytes;
  }

  message(bytes: Uint8Array, isCompressed: boolean): void {
    const { buffer, byteOffset, length } = bytes;
    // A small message counts in no budget, so it must not keep a whole chunk of the socket alive.
    this.#message =
      length > SMALL_BYTES ? Buffer.from(buffer, byteOffset, length) : Buffer.from(bytes);
    this.#isCompressed = isCompressed;
    this.expectedBytes = 0;
    this.#allowedBytes = SMALL_BYTES;
    this.#events.arrived();
  }

  ended(_trailers: Headers | undefined, isWithinMessage: boolean): void {
    this.isOver = true;
    if (isWithinMessage) this.expectedBytes ||= 1;
    this.#events.arrived();
  }

  closed(): void {
    this.#events.closed();
  }
}

/**
 * gzip ends with the size of its content. That much memory is reserved, and no more is inflated.
 * @throws Status
 */
export function inflatedSize(bytes: Buffer, encoding: string | undefined, max: number): number {
  if (encoding === undefined || encoding === "identity")
    throw new Status("internal", "grpc: compressed flag set with identity or empty encoding");
  if (encoding !== "gzip") {
    const name = JSON.stringify(encoding.slice(0, 100));
    const message = `grpc: Decompressor is not installed for grpc-encoding ${name}; use gzip`;
    throw new Status("unimplemented", message);
  }
  const size = bytes.length < 4 ? 0 : bytes.readUInt32LE(bytes.length - 4);
  if (size > max) throw tooLarge(" after decompression", size, max);
  return size;
}

/** @throws Status */
export function inflate(bytes: Buffer, size: number): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: Math.max(1, size), chunkSize: size + 64 });
  } catch {
    const message = "grpc: failed to decompress the received message: it must be one gzip stream";
    throw new Status("internal", message);
  }
}

function tooLarge(when: string, bytes: number, max: number): Status {
  const message = `grpc: received message${when} larger than max (${bytes} vs. ${max})`;
  return new Status("resourceExhausted", message);
}
