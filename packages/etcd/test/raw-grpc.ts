/** gRPC on a bare connection of HTTP/2, for clients that break its rules or don't read. */
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { METHODS } from "./client.ts";
import { fromWire, type Message, toWire } from "./message.ts";

export interface RawCall {
  /** Nothing is read from it until `answers` or `status` is called. */
  readonly stream: ClientHttp2Stream;
  send(request: Message): void;
  answers(): AsyncGenerator<Message, void>;
  /** `(code) text`, or the code with which the stream was reset. */
  status(): Promise<string>;
}

export interface RawConnection extends AsyncDisposable {
  readonly session: ClientHttp2Session;
  /** `method`: a name, or a whole path. */
  open(method: string, headers?: object): RawCall;
}

export function frame(message: Uint8Array, length: number = message.length, flag = 0): Buffer {
  const prefix = Buffer.of(flag, 0, 0, 0, 0);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

export async function connectRaw(port: number, tls?: { ca: string }): Promise<RawConnection> {
  const session = connect(`http${tls ? "s" : ""}://127.0.0.1:${port}`, {
    maxSessionMemory: 1_000,
    ...tls,
  });
  session.on("error", () => {});
  await once(session, "remoteSettings");
  return {
    session,
    open(method, headers) {
      const { path = method, requestSerialize, responseDeserialize } = METHODS[method] ?? {};
      const head = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
      const stream = session.request({ ...head, ...headers }).on("error", () => {});
      const status = new Promise<string>((resolve) => {
        const look = (fields: Record<string, unknown>): void => {
          const text = decodeURIComponent(`${fields["grpc-message"] ?? ""}`);
          if ("grpc-status" in fields) resolve(`(${fields["grpc-status"]}) ${text}`.trim());
        };
        stream.on("response", look).on("trailers", look);
        stream.on("close", () => resolve(`reset ${stream.rstCode}`));
      });
      return {
        stream,
        send: (request) =>
          stream.write(frame(requestSerialize?.(toWire(method, request)) as Buffer)),
        async *answers() {
          for await (const message of messagesIn(stream))
            yield fromWire(method, responseDeserialize?.(message) as object);
        },
        status: () => stream.resume() && status,
      };
    },
    async [Symbol.asyncDispose]() {
      // A test that has just awaited a status still runs inside Node's parser of frames, which would
      // go on to write to a stream that `destroy` has freed.
      await endOfTurn();
      session.destroy();
    },
  };
}

/** Chunks are joined only once they complete a message: for each chunk, that takes quadratic time. */
async function* messagesIn(stream: ClientHttp2Stream): AsyncGenerator<Buffer> {
  let chunks: Buffer[] = [];
  let lacking = 5;
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
    chunks.push(chunk);
    lacking -= chunk.length;
    if (lacking > 0) continue;
    let bytes = Buffer.concat(chunks);
    const endOfFirst = (): number => 5 + (bytes.length < 5 ? 0 : bytes.readUInt32BE(1));
    for (; endOfFirst() <= bytes.length; bytes = bytes.subarray(endOfFirst()))
      yield bytes.subarray(5, endOfFirst());
    [chunks, lacking] = [[bytes], endOfFirst() - bytes.length];
  }
}
