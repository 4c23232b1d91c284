/**
 * A small load generator for unary gRPC calls. It writes the frames of HTTP/2 itself, because a whole
 * client takes more of the processor than the servers do. Each connection has one call in flight.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { Address } from "@caucus/base";
import { type LoadResult, resultOf } from "./http-load.ts";

export interface GrpcLoad {
  /** Connection `n` talks to target `n mod length`. */
  readonly targets: readonly Address[];
  readonly connections: number;
  readonly durationMs: number;
  /** The same connections first run for this long unmeasured. */
  readonly warmUpMs: number;
  readonly began?: (() => void) | undefined;
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  /** The next request of a connection, of at most 16,000 bytes, after the answer to its last one. */
  readonly request: (connection: number, answer: Buffer | undefined) => Uint8Array;
}

const [DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];
const HEAD_BYTES = 9;

/** POST, http, and the four headers that the first call has put into the table of HPACK. */
const KNOWN_HEADERS: Buffer = Buffer.from("8386c1c0bfbe", "hex");

export async function runGrpcLoad(load: GrpcLoad): Promise<LoadResult> {
  const connections = await Promise.all(
    Array.from({ length: load.connections }, async (_, place) => {
      const socket = connect(load.targets[place % load.targets.length] as Address).setNoDelay();
      await once(socket, "connect");
      return new Connection(socket, load.path);
    }),
  );
  const run = async (durationMs: number): Promise<LoadResult> => {
    const [beganMs, latenciesMs] = [performance.now(), [] as number[]];
    const loop = async (connection: Connection, place: number): Promise<void> => {
      for (let sentMs = beganMs; sentMs < beganMs + durationMs; sentMs = performance.now()) {
        await connection.call(load.request(place, connection.answer));
        latenciesMs.push(performance.now() - sentMs);
      }
    };
    await Promise.all(connections.map(loop));
    return resultOf(latenciesMs, beganMs);
  };
  try {
    await run(load.warmUpMs);
    load.began?.();
    return await run(load.durationMs);
  } finally {
    // The caller first looks at what the load has cost.
    setImmediate(() => {
      for (const { socket } of connections) socket.destroy();
    });
  }
}

class Connection {
  readonly socket: Socket;
  /** To the last call. A call that ends without one has failed. */
  answer: Buffer | undefined;
  #headers: Buffer;
  #stream = -1;
  #received: Buffer = Buffer.alloc(0);
  #settle: (error?: Error) => void = () => {};

  constructor(socket: Socket, path: string) {
    const text = (value: string): number[] => [value.length, ...Buffer.from(value)];
    this.socket = socket;
    this.#headers = Buffer.from([
      ...[0x83, 0x86, 0x44, ...text(path), 0x41, ...text("bench")],
      ...[0x5f, ...text("application/grpc"), 0x40, ...text("te"), ...text("trailers")],
    ]);
    socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    socket.write(frame(SETTINGS, 0, 0));
    socket.write(frame(WINDOW_UPDATE, 0, 0, Buffer.from("7fff0000", "hex")));
    socket.on("error", (error) => this.#settle(error));
    socket.on("end", () => this.#settle(new Error("the server has closed the connection")));
    socket.on("data", (chunk: Buffer) => this.#take(chunk));
  }

  call(request: Uint8Array): Promise<void> {
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(request.length, 1);
    this.#stream += 2;
    const head = frame(HEADERS, END_HEADERS, this.#stream, this.#headers);
    this.socket.write(
      Buffer.concat([head, frame(DATA, END_STREAM, this.#stream, prefix, request)]),
    );
    this.#headers = KNOWN_HEADERS;
    this.answer = undefined;
    return new Promise((resolve, reject) => {
      this.#settle = (error) => (error === undefined ? resolve() : reject(error));
    });
  }

  #take(chunk: Buffer): void {
    let rest = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    while (rest.length >= HEAD_BYTES && rest.length >= HEAD_BYTES + rest.readUIntBE(0, 3)) {
      const [type, flags = 0, end] = [rest[3], rest[4], HEAD_BYTES + rest.readUIntBE(0, 3)];
      const payload = rest.subarray(HEAD_BYTES, end);
      const isOwn = rest.readUInt32BE(5) === this.#stream;
      rest = rest.subarray(end);
      if (type === DATA && payload.length > 0) this.answer ??= payload.subarray(5);
      else if (type === HEADERS && (flags & END_STREAM) !== 0) {
        this.#settle(this.answer === undefined ? new Error("a call has failed") : undefined);
      } else if ((type === SETTINGS || type === PING) && (flags & ACK) === 0) {
        this.socket.write(type === PING ? frame(PING, ACK, 0, payload) : frame(SETTINGS, ACK, 0));
      } else if (type === GOAWAY || (type === RST_STREAM && isOwn)) {
        this.#settle(new Error("the server has refused a call"));
      }
    }
    this.#received = rest;
  }
}

function frame(
  type: number,
  flags: number,
  stream: number,
  ...payload: readonly Uint8Array[]
): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(HEAD_BYTES), ...payload]);
  bytes.writeUIntBE(bytes.length - HEAD_BYTES, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(stream, 5);
  return bytes;
}
