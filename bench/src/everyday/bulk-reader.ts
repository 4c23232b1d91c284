import { connect, type Socket } from "node:net";
import { requestHead } from "@caucus/grpc/internal";
import {
  ACK,
  DATA,
  END_HEADERS,
  END_STREAM,
  frame,
  HEAD_BYTES,
  HEADERS,
  PING,
  PREFIX_BYTES,
  RST_STREAM,
  SETTINGS,
  WINDOW_UPDATE,
} from "../grpc-load.ts";

const READ_BYTES: number = 1_024 * 1_024;

/**
 * Receives large answers, one call at a time, into memory that it uses again. A whole client allocates
 * for each read and each message, which costs about as much as etcd needs to send them. The windows are
 * 2 GiB, and are never opened again.
 */
export class BulkReader implements Disposable {
  readonly #socket: Socket;
  readonly #frames: Buffer = Buffer.alloc(READ_BYTES);
  #framesEnd = 0;
  #messages: Buffer;
  #messagesEnd = 0;
  #stream = -1;
  #take: (message: Uint8Array) => void = () => {};
  #fail: (error: unknown) => void = () => {};

  /** The memory for a message of `expectedBytes` is touched now, so that no measurement pays for it. */
  constructor(port: number, expectedBytes: number) {
    this.#messages = Buffer.alloc(expectedBytes, 1);
    const callback = (bytes: number): boolean => {
      try {
        this.#readFrames(this.#framesEnd + bytes);
      } catch (error) {
        this.#fail(error);
        this.#socket.destroy();
      }
      return true;
    };
    const onread = { buffer: () => this.#frames.subarray(this.#framesEnd), callback };
    this.#socket = connect({ host: "127.0.0.1", port, noDelay: true, onread });
    this.#socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    this.#socket.write(frame(SETTINGS, 0, Buffer.from("00047fff0000", "hex")));
    this.#socket.write(frame(WINDOW_UPDATE, 0, Buffer.from("7fff0000", "hex")));
    this.#socket.on("error", (error) => this.#fail(error));
    this.#socket.on("end", () => this.#fail(new Error("the server has closed the connection")));
  }

  /** Gives each message of the answer to `take`, until that returns true. It must not keep the bytes. */
  call(
    method: "KV/Range" | "Maintenance/Snapshot" | "Watch/Watch",
    request: Uint8Array,
    take: (message: Uint8Array) => boolean,
  ): Promise<void> {
    const head = requestHead({ authority: "bench", usesTls: false }, `/etcdserverpb.${method}`);
    const data = Buffer.concat([Buffer.alloc(PREFIX_BYTES), request]);
    data.writeUInt32BE(request.length, 1);
    this.#stream += 2;
    this.#messagesEnd = 0;
    this.#socket.write(
      Buffer.concat([
        frame(HEADERS, END_HEADERS, head, this.#stream),
        frame(DATA, method === "Watch/Watch" ? 0 : END_STREAM, data, this.#stream),
      ]),
    );
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) reject(new Error("the connection is closed"));
      this.#fail = reject;
      this.#take = (message) => {
        if (!take(message)) return;
        this.#take = () => {};
        resolve();
      };
    });
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #readFrames(filled: number): void {
    const bytes = this.#frames;
    let at = 0;
    while (at + HEAD_BYTES <= filled) {
      const [start, end] = [at + HEAD_BYTES, at + HEAD_BYTES + bytes.readUIntBE(at, 3)];
      if (end > filled) break;
      const [type, flags = 0] = [bytes[at + 3], bytes[at + 4]];
      const isOwn = bytes.readUInt32BE(at + 5) === this.#stream;
      const isEnd = type === RST_STREAM || (type === HEADERS && (flags & END_STREAM) !== 0);
      at = end;
      if (isOwn && type === DATA) this.#readData(bytes.subarray(start, end));
      else if (isOwn && isEnd) this.#fail(new Error("a list or a watch has ended with an error"));
      else if (type === SETTINGS && flags === 0) this.#socket.write(frame(type, ACK));
      else if (type === PING && flags === 0)
        this.#socket.write(frame(type, ACK, bytes.subarray(start, end)));
    }
    this.#framesEnd = bytes.copy(bytes, 0, at, filled);
  }

  #readData(data: Uint8Array): void {
    const needed = this.#messagesEnd + data.length;
    if (needed > this.#messages.length)
      this.#messages = Buffer.concat([this.#messages], 2 * needed);
    const bytes = this.#messages;
    bytes.set(data, this.#messagesEnd);
    this.#messagesEnd = needed;
    while (this.#messagesEnd >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + bytes.readUInt32BE(1);
      if (end > this.#messagesEnd) return;
      this.#take(bytes.subarray(PREFIX_BYTES, end));
      this.#messagesEnd = bytes.copy(bytes, 0, end, this.#messagesEnd);
    }
  }
}
