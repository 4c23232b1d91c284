/** Servers and clients on loopback, and a small service for them. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import {
  type CallStream,
  GrpcConnection,
  type GrpcConnectionOptions,
  type Headers,
  requestHead,
  statusIn,
  trailersOf,
} from "../src/index.ts";

export const headOf = (path: string): Uint8Array =>
  requestHead({ authority: "test", usesTls: false }, path);

/** Bytes in which a lost or swapped part shows. */
export function patterned(length: number): Buffer {
  return Buffer.alloc(
    length,
    Uint8Array.from({ length: 251 }, (_, at) => at + length),
  );
}

export function prefixed(message: Uint8Array, length: number = message.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** Returns each message, except that `/fail` ends at once with a status, and `/reset` with a reset. */
export function echo(stream: CallStream, headers: Headers): void {
  const path = headers.get(":path");
  if (path === "/fail") stream.finish(trailersOf({ code: 5, message: " 100 % fort, größer " }));
  if (path === "/reset") stream.reset(2);
  stream.listen({
    reserve: (bytes) => bytes <= 2 ** 24,
    message: (bytes) => stream.send([bytes]),
    ended: () => stream.finish(),
    closed() {},
  });
}

export interface Outcome {
  readonly messages: Buffer[];
  status?: number | undefined;
  /** Set when the stream is closed. */
  code?: number | "lost";
}

/** Listens to a client's stream, and fills in the outcome as the answer arrives. */
export function outcomeOf(stream: CallStream | undefined, closed?: (is: Outcome) => void): Outcome {
  const outcome: Outcome = { messages: [] };
  if (stream === undefined) throw new Error("the connection takes no calls");
  stream.listen({
    reserve: () => true,
    message: (bytes) => outcome.messages.push(Buffer.from(bytes)),
    ended(trailers) {
      outcome.status = statusIn(trailers)?.code;
    },
    closed(code) {
      outcome.code = code ?? "lost";
      closed?.(outcome);
    },
  });
  return outcome;
}

export function call(to: GrpcConnection, path: string, messages: Uint8Array[]): Promise<Outcome> {
  return new Promise((resolve) => {
    const stream = to.open(headOf(path));
    outcomeOf(stream, resolve);
    for (const message of messages) stream?.send([message]);
    stream?.finish();
  });
}

export interface Port {
  readonly port: number;
  dial(): Socket;
}

export async function withPort(server: Server, use: (port: Port) => Promise<void>): Promise<void> {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const dial = () => {
    const socket = connect({ port, host: "127.0.0.1", noDelay: true }).on("error", () => {});
    sockets.push(socket);
    return socket;
  };
  try {
    await use({ port, dial });
  } finally {
    for (const socket of sockets) socket.destroy();
    // An HTTP/2 server does not return itself from `close`.
    server.close();
    await once(server, "close");
  }
}

/** Our server, by default with `echo`. */
export function withServer(
  options: GrpcConnectionOptions,
  use: (port: Port, connections: GrpcConnection[]) => Promise<void>,
): Promise<void> {
  const connections: GrpcConnection[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    connections.push(new GrpcConnection(socket, { accept: echo, ...options }));
  });
  return withPort(server, (port) => use(port, connections));
}
