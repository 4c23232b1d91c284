/** gRPC calls to one member of an etcd cluster. */
import { connect, isIP, type Socket } from "node:net";
import { Readable } from "node:stream";
import { connect as connectByTls } from "node:tls";
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import {
  CallError,
  GrpcConnection,
  requestHead,
  STATUS_CODES,
  statusIn,
  unaryCall,
} from "@caucus/grpc";

export interface ConnectionOptions {
  /** `http://host:port` or `https://host:port`. */
  readonly url: string;
  /** As PEM. Without a CA, those of Node.js are trusted. */
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  /** For each call. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

const ANSWER_BYTES_MAX = 64 * 1_024 * 1_024;
const WINDOW_BYTES = 8 * 1_024 * 1_024;

export class Connection {
  readonly #options: ConnectionOptions;
  #connection: GrpcConnection | undefined;
  token: string | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** @throws CallError with the status of the server, or `unavailable` if there was none */
  async call<Request extends DescMessage, Answer extends DescMessage>(
    method: DescMethodUnary<Request, Answer>,
    request: MessageInitShape<Request>,
  ): Promise<MessageShape<Answer>> {
    const { signal, timeoutMs } = this.#options;
    const { input, output } = method;
    const bytes = toBinary(input, create(input, request));
    const late = new AbortController();
    const stop = (): void => late.abort(new Error(`it has not answered within ${timeoutMs} ms`));
    const timer = setTimeout(stop, timeoutMs);
    signal.addEventListener("abort", stop);
    try {
      signal.throwIfAborted();
      const limits = { answerBytesMax: ANSWER_BYTES_MAX, signal: late.signal };
      return fromBinary(output, await unaryCall(this.#open(), this.#headOf(method), bytes, limits));
    } catch (thrown) {
      throw asCallError(thrown);
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", stop);
    }
  }

  /**
   * Sends one request, and yields the answers, of which the server can send only a window ahead. Each must
   * come within the timeout once it is asked for. Throws like {@link call}.
   */
  async *stream<Request extends DescMessage, Answer extends DescMessage>(
    method: DescMethod & { readonly input: Request; readonly output: Answer },
    request: MessageInitShape<Request>,
  ): AsyncGenerator<MessageShape<Answer>, undefined> {
    const { signal, timeoutMs } = this.#options;
    const connection = this.#open();
    const stream = connection.open(this.#headOf(method));
    if (stream === undefined) throw asCallError("the connection takes no calls");
    const read = (): void => stream.resume();
    const answers = new Readable({ objectMode: true, signal, read }).on("error", () => {});
    const fail = (why: unknown): void => void answers.destroy(asCallError(why));
    let isWhole = false;
    stream.listen({
      reserve(bytes) {
        if (bytes > ANSWER_BYTES_MAX) fail(`an answer has more than ${ANSWER_BYTES_MAX} bytes`);
        return bytes <= ANSWER_BYTES_MAX;
      },
      message: (bytes) => void (answers.push(bytes) || stream.pause()),
      ended(trailers) {
        const status = statusIn(trailers);
        isWhole = status?.code === STATUS_CODES.ok;
        if (isWhole) answers.push(null);
        else fail(status === undefined ? "the answer has no status" : new CallError(status));
      },
      closed: () => void (isWhole || fail(connection.failure ?? "the connection was closed")),
    });
    stream.send([toBinary(method.input, create(method.input, request))]);
    if (method.methodKind !== "bidi_streaming") stream.finish();
    const waitForNext = (): NodeJS.Timeout =>
      setTimeout(fail, timeoutMs, `it has not answered within ${timeoutMs} ms`);
    let timer = waitForNext();
    try {
      for await (const bytes of answers) {
        clearTimeout(timer);
        yield fromBinary(method.output as Answer, bytes);
        timer = waitForNext();
      }
    } catch (thrown) {
      throw asCallError(thrown);
    } finally {
      clearTimeout(timer);
      stream.reset();
    }
    return undefined;
  }

  close(): void {
    this.#connection?.destroy();
  }

  #open(): GrpcConnection {
    const { tls, url } = this.#options;
    if (this.#connection?.isDraining !== false)
      this.#connection = new GrpcConnection(dial(new URL(url), tls), {
        streamWindowBytes: WINDOW_BYTES,
      });
    return this.#connection;
  }

  #headOf({ name, parent }: DescMethod): Uint8Array {
    const { host, protocol } = new URL(this.#options.url);
    const target = { authority: host, usesTls: protocol === "https:" };
    return requestHead(target, `/${parent.typeName}/${name}`, { token: this.token });
  }
}

function asCallError(thrown: unknown): CallError {
  if (thrown instanceof CallError) return thrown;
  return new CallError({
    code: STATUS_CODES.unavailable,
    message: CaucusError.from(thrown).message,
  });
}

function dial({ hostname, port, protocol }: URL, tls: ConnectionOptions["tls"]): Socket {
  const host = hostname.replace(/^\[|\]$/g, "");
  if (protocol === "http:") return connect({ host, port: Number(port || 80), noDelay: true });
  const servername = isIP(host) === 0 ? host : "";
  const to = { host, port: Number(port || 443), servername, ALPNProtocols: ["h2"] };
  return connectByTls({ ...tls, ...to }).setNoDelay();
}
