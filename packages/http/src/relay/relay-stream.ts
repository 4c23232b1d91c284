import { type Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { encodeRelayed } from "@caucus/agent";
import { type CallStream, ERRORS } from "@caucus/grpc";
import type { Channel } from "@caucus/server";

const PIECE_BYTES: number = 64 * 1_024;

/**
 * One call of a relay, in the roles that a socket and Node's response have for a request over HTTP. So
 * a client that reads nothing loses its own stream, and not its agent's connection.
 */
export class RelayStream implements Channel {
  readonly remoteAddress: string | undefined;
  readonly headers: Record<string, string> = {};
  headersSent = false;
  destroyed = false;
  flushedBytes = 0;
  /** Of the body, whether it is sent whole or in pieces. */
  sentBytes = 0;
  readonly #stream: CallStream;
  readonly #listeners: (() => void)[] = [];

  constructor(stream: CallStream, remoteAddress: string | undefined) {
    this.#stream = stream;
    this.remoteAddress = remoteAddress;
  }

  get writableLength(): number {
    return this.#stream.unsentBytes;
  }

  once(_event: "close", listener: () => void): void {
    this.#listeners.push(listener);
  }

  destroy(): void {
    this.destroyed = true;
    this.#stream.reset(ERRORS.cancel);
  }

  /** Call this when the gRPC stream has closed. */
  close(): void {
    this.destroyed = true;
    for (const listener of this.#listeners) listener();
  }

  sendWhole(status: number, body: string | Buffer): void {
    this.sentBytes = Buffer.byteLength(body);
    this.#sendHead(status, true, body);
    this.#stream.finish();
  }

  /** Sends as fast as the agent's client reads. If the body fails, the answer breaks off. */
  async sendPieces(status: number, body: Readable | readonly (string | Buffer)[]): Promise<void> {
    this.#sendHead(status, false, "");
    // A loop over the body would keep the last part, and so its whole page, while the next one waits.
    const write = (part: Buffer, _: string, done: (error?: Error) => void): void =>
      void this.#sendPart(part).then(() => done(), done);
    try {
      await pipeline(body, new Writable({ highWaterMark: 0, write }));
      this.#stream.finish();
    } catch {
      this.destroy();
    }
  }

  async #sendPart(part: Buffer): Promise<void> {
    for (let at = 0; at < part.length; at += PIECE_BYTES) {
      const piece = part.subarray(at, at + PIECE_BYTES);
      if (!(await new Promise((taken) => this.#stream.send([piece], { taken }))))
        throw new Error("the agent's stream has closed");
      this.flushedBytes += piece.length;
      this.sentBytes += piece.length;
    }
  }

  #sendHead(status: number, isWhole: boolean, body: string | Buffer): void {
    this.headersSent = true;
    this.#stream.send([encodeRelayed({ status, headers: this.headers, isWhole }, body)]);
  }
}
