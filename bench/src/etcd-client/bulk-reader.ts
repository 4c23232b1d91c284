import { connect, type Socket } from "node:net";
import { requestHead } from "@caucus/grpc";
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
} from "../load/grpc-load.ts";

const READ_BYTES: number = 1_024 * 1_024;

interface OpenCall {
  readonly take: (message: Uint8Array) => boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  /** What has come of the next message, up to `end`. */
  bytes?: Buffer;
  end: number;
}

/**
 * Receives large answers into memory that it uses again. A whole client allocates
 * for each read and each message, which costs about as much as etcd needs to send them. The windows are
 * 2 GiB, and are never opened again.
 */
export class BulkReader implements Disposable {
  readonly #socket: Socket;
  readonly #frames: Buffer = Buffer.alloc(READ_BYTES);
  #framesEnd = 0;
  readonly #calls = new Map<number, OpenCall>();
  readonly #spare: Buffer[];
  readonly #expectedBytes: number;
  #stream = -1;

  /** The memory for `atOnce` messages of `expectedBytes` is touched now, so that no measurement pays for it. */
  constructor(port: number, expectedBytes: number, atOnce = 1) {
    this.#expectedBytes = expectedBytes;
    this.#spare = Array.from({ length: atOnce }, () => Buffer.alloc(expectedBytes, 1));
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
    this.#socket.write(
      Buffer.concat([
        frame(HEADERS, END_HEADERS, head, this.#stream),
        frame(DATA, method === "Watch/Watch" ? 0 : END_STREAM, data, this.#stream),
      ]),
    );
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) reject(new Error("the connection is closed"));
      this.#calls.set(this.#stream, { take, resolve, reject, end: 0 });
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
      const stream = bytes.readUInt32BE(at + 5);
      const call = this.#calls.get(stream);
      const isEnd = type === RST_STREAM || (type === HEADERS && (flags & END_STREAM) !== 0);
      at = end;
      if (call && type === DATA) this.#readData(stream, call, bytes.subarray(start, end));
      else if (call && isEnd) call.reject(new Error("a list or a watch has ended with an error"));
      else if (type === SETTINGS && flags === 0) this.#socket.write(frame(type, ACK));
      else if (type === PING && flags === 0)
        this.#socket.write(frame(type, ACK, bytes.subarray(start, end)));
    }
    this.#framesEnd = bytes.copy(bytes, 0, at, filled);
  }

  #readData(stream: number, call: OpenCall, data: Uint8Array): void {
    const needed = call.end + data.length;
    call.bytes ??= this.#spare.pop() ?? Buffer.allocUnsafe(this.#expectedBytes);
    if (needed > call.bytes.length) call.bytes = Buffer.concat([call.bytes], 2 * needed);
    const { bytes } = call;
    bytes.set(data, call.end);
    call.end = needed;
    while (call.end >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + bytes.readUInt32BE(1);
      if (end > call.end) return;
      if (call.take(bytes.subarray(PREFIX_BYTES, end))) {
        this.#calls.delete(stream);
        this.#spare.push(bytes);
        call.resolve();
        return;
      }
      call.end = bytes.copy(bytes, 0, end, call.end);
    }
  }

  #fail(error: unknown): void {
    for (const { reject } of this.#calls.values()) reject(error);
  }
}
