/** Unary gRPC calls to one member of an etcd cluster. */
import { connect, isIP, type Socket } from "node:net";
import { connect as connectByTls } from "node:tls";
import {
  create,
  type DescMessage,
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
  unaryCall,
} from "@caucus/grpc/internal";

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
    { input, name, output, parent }: DescMethodUnary<Request, Answer>,
    request: MessageInitShape<Request>,
  ): Promise<MessageShape<Answer>> {
    const { signal, timeoutMs, tls } = this.#options;
    const url = new URL(this.#options.url);
    const target = { authority: url.host, usesTls: url.protocol === "https:" };
    const head = requestHead(target, `/${parent.typeName}/${name}`, { token: this.token });
    const bytes = toBinary(input, create(input, request));
    const late = AbortSignal.timeout(timeoutMs);
    const limits = { answerBytesMax: ANSWER_BYTES_MAX, signal: AbortSignal.any([signal, late]) };
    try {
      if (this.#connection?.isDraining !== false)
        this.#connection = new GrpcConnection(dial(url, tls), { streamWindowBytes: WINDOW_BYTES });
      return fromBinary(output, await unaryCall(this.#connection, head, bytes, limits));
    } catch (thrown) {
      if (thrown instanceof CallError) throw thrown;
      const message = late.aborted
        ? `it has not answered within ${timeoutMs} ms`
        : CaucusError.from(thrown).message;
      throw new CallError({ code: STATUS_CODES.unavailable, message });
    }
  }

  close(): void {
    this.#connection?.destroy();
  }
}

function dial({ hostname, port, protocol }: URL, tls: ConnectionOptions["tls"]): Socket {
  const host = hostname.replace(/^\[|\]$/g, "");
  if (protocol === "http:") return connect({ host, port: Number(port || 80), noDelay: true });
  const servername = isIP(host) === 0 ? host : "";
  const to = { host, port: Number(port || 443), servername, ALPNProtocols: ["h2"] };
  return connectByTls({ ...tls, ...to }).setNoDelay();
}
