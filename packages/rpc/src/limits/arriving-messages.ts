import { PREFIX_BYTES } from "@caucus/base/grpc-framing";

interface Arriving {
  prefix: number;
  prefixBytes: number;
  /** Bytes of the message so far, without its prefix. */
  received: number;
  missing: number;
}

/**
 * Counts the bytes of the incomplete gRPC messages on one connection. gRPC keeps
 * these bytes in memory.
 */
export class ArrivingMessages {
  readonly #streams: Map<number, Arriving> = new Map();
  #bytes = 0;
  #finished = 0;

  /** Total size of the incomplete messages so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of completed messages. */
  get finished(): number {
    return this.#finished;
  }

  take(stream: number, bytes: Uint8Array): void {
    const arriving = this.#streams.get(stream) ?? {
      prefix: 0,
      prefixBytes: 0,
      received: 0,
      missing: 0,
    };
    this.#streams.set(stream, arriving);
    for (let at = 0; at < bytes.length; ) {
      if (arriving.prefixBytes < PREFIX_BYTES) {
        arriving.prefix = (arriving.prefix * 256 + (bytes[at++] ?? 0)) % 2 ** 32;
        if (++arriving.prefixBytes < PREFIX_BYTES) continue;
        arriving.missing = arriving.prefix;
      }
      const taken = Math.min(arriving.missing, bytes.length - at);
      at += taken;
      arriving.missing -= taken;
      arriving.received += taken;
      this.#bytes += taken;
      if (arriving.missing === 0) this.#finish(arriving);
    }
  }

  /** Call when the stream has ended. */
  end(stream: number): void {
    this.#bytes -= this.#streams.get(stream)?.received ?? 0;
    this.#streams.delete(stream);
  }

  #finish(arriving: Arriving): void {
    this.#finished++;
    this.#bytes -= arriving.received;
    arriving.received = 0;
    arriving.prefix = 0;
    arriving.prefixBytes = 0;
  }
}
