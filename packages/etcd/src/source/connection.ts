/** Unary gRPC calls to one member of an etcd cluster. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { PREFIX_BYTES, prefixed } from "@caucus/base/grpc-framing";
import { CODES } from "../calls/status.ts";

export interface ConnectionOptions {
  /** `http://host:port` or `https://host:port`. */
  readonly url: string;
  /** As PEM. Without a CA, those of Node.js are trusted. */
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  /** For each call. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A status of the server, or `unavailable` if there was none. */
export class CallError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const ANSWER_BYTES_MAX = 64 * 1_024 * 1_024;
const WINDOW_BYTES = 8 * 1_024 * 1_024;

export class Connection {
  readonly #options: ConnectionOptions;
  #session: ClientHttp2Session | undefined;
  token: string | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** @throws CallError */
  async call<Request extends DescMessage, Answer extends DescMessage>(
    { input, name, output, parent }: DescMethodUnary<Request, Answer>,
    request: MessageInitShape<Request>,
  ): Promise<MessageShape<Answer>> {
    const message = toBinary(input, create(input, request));
    const frame = Buffer.concat([prefixed(message.length, 0), message]);
    try {
      const answer = await this.#exchange(`/${parent.typeName}/${name}`, frame);
      if (answer.readUInt8(0) !== 0 || answer.readUInt32BE(1) !== answer.length - PREFIX_BYTES)
        throw new Error("its answer is not one uncompressed message");
      return fromBinary(output, answer.subarray(PREFIX_BYTES));
    } catch (thrown) {
      if (thrown instanceof CallError) throw thrown;
      const { cause, message } = thrown as Error;
      throw new CallError(CODES.unavailable, cause instanceof Error ? cause.message : message);
    }
  }

  close(): void {
    this.#session?.destroy();
  }

  #exchange(path: string, frame: Buffer): Promise<Buffer> {
    const { signal, timeoutMs } = this.#options;
    const headers = {
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      ...(this.token !== undefined && { token: this.token }),
    };
    const stream = this.#open().request(headers, { signal });
    const timer = setTimeout(
      () => stream.destroy(new Error(`it has not answered within ${timeoutMs} ms`)),
      timeoutMs,
    );
    const chunks: Buffer[] = [];
    let bytes = 0;
    let said: IncomingHttpHeaders = {};
    let failure: Error | undefined;
    stream.on("response", (more) => Object.assign(said, more));
    stream.on("trailers", (more) => (said = more));
    stream.on("error", (error) => (failure = error));
    stream.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > ANSWER_BYTES_MAX)
        stream.destroy(new CallError(CODES.resourceExhausted, "its answer is too large"));
    });
    stream.end(frame);
    return new Promise((resolve, reject) => {
      stream.on("close", () => {
        clearTimeout(timer);
        const status = Number(said["grpc-status"]);
        if (status > 0) reject(new CallError(status, textOf(said)));
        else if (status === 0 && failure === undefined) resolve(Buffer.concat(chunks));
        else reject(failure ?? new Error("it has not answered like a gRPC server"));
      });
    });
  }

  #open(): ClientHttp2Session {
    if (this.#session?.closed === false && !this.#session.destroyed) return this.#session;
    const { tls, url } = this.#options;
    // A pushed stream has no listener, so its failure would end the process.
    const settings = { initialWindowSize: WINDOW_BYTES, enablePush: false };
    const session = connect(url, { ...tls, settings });
    // Its streams are told as well.
    session.on("error", () => {});
    session.once("connect", () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES));
    this.#session = session;
    return session;
  }
}

function textOf(headers: IncomingHttpHeaders): string {
  const text = String(headers["grpc-message"] ?? `status ${headers["grpc-status"]}`);
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
