/** One gRPC call. */
import type { Socket } from "node:net";
import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import { type CallStream, ERRORS, type Headers, timeoutIn, trailersOf } from "@caucus/grpc";
import type { LongResponse, RequestContext } from "@caucus/server";
import type { Encoded, Exchange } from "../calls/exchange.ts";
import { etcdError, Status } from "../calls/status.ts";
import { checkFields } from "./field-count.ts";
import { GrpcMessages, inflate, inflatedSize, type StreamEvents } from "./grpc-messages.ts";
import { type RequestLimits, RequestReader } from "./request-reader.ts";

const BUSY_BYTES: number = 64 * 1_024;

/** After this long, a stream that has ended is cut if its client has not read the rest of it. */
const LINGER_MS = 5_000;

/** Like etcd, this reads a request that is a little too large, to say so in the usual words. */
export const REQUEST_SLACK_BYTES: number = 512 * 1_024;

/**
 * No status can follow a part of a message, but clients map these resets to the same codes. Only ranges are sent in
 * parts, so a client may repeat one that it takes as refused.
 */
const RESETS: Readonly<Partial<Record<Status["kind"], number>>> = {
  unavailable: ERRORS.refusedStream,
  resourceExhausted: ERRORS.enhanceYourCalm,
  deadlineExceeded: ERRORS.cancel,
};

const KNOWN_FIELDS = { readUnknownFields: false };

/** What the calls of one connection share. */
export interface GrpcClient {
  readonly socket: Socket;
  readonly limits: RequestLimits;
  callEnded(): void;
  /** Asks the client to leave. Returns false if it seems to have come back for lack of a choice. */
  dismiss(): boolean;
}

export class GrpcExchange implements Exchange, StreamEvents {
  readonly transport = "grpc";
  readonly growth = 1;
  readonly socket: Socket;
  readonly bearer: string | undefined;
  readonly wantsLeader: boolean;
  readonly timeoutMs: number | undefined;
  endStatus: Status | undefined;
  readonly #encoding: string | undefined;
  readonly #stream: CallStream;
  readonly #client: GrpcClient;
  readonly #messages: GrpcMessages;
  readonly #reader: RequestReader;
  #context: RequestContext | undefined;

  constructor(stream: CallStream, headers: Headers, client: GrpcClient) {
    const { limits, socket } = client;
    this.socket = socket;
    this.bearer = bearerIn(headers.get("token") ?? headers.get("authorization"));
    this.wantsLeader = headers.get("hasleader") === "true";
    this.timeoutMs = timeoutIn(headers);
    this.#encoding = headers.get("grpc-encoding");
    this.#stream = stream;
    this.#client = client;
    const bytesMax = limits.requestBytesMax + REQUEST_SLACK_BYTES;
    this.#messages = new GrpcMessages(stream, bytesMax, this, this.#encoding === "gzip");
    this.#reader = new RequestReader(this.#messages, limits);
    stream.listen(this.#messages);
  }

  get isOpen(): boolean {
    return this.#stream.isOpen && !this.socket.destroyed;
  }

  get isBusy(): boolean {
    return this.#stream.unsentBytes > BUSY_BYTES;
  }

  attach(context: RequestContext): void {
    this.#context = this.#reader.context = context;
  }

  async read<Schema extends DescMessage>(
    schema: Schema,
    isOnly?: boolean,
  ): Promise<MessageShape<Schema> | undefined> {
    const { requestBytesMax } = this.#client.limits;
    let bytes = await this.#reader.read(isOnly);
    if (bytes !== undefined && this.#messages.wasCompressed) {
      const size = inflatedSize(bytes, this.#encoding, requestBytesMax + REQUEST_SLACK_BYTES);
      await this.#reader.makeRoom(Math.max(size, bytes.length));
      if (this.isOpen) bytes = inflate(bytes, size);
    }
    if (bytes === undefined || !this.isOpen) return undefined;
    this.#reader.settle(bytes.length);
    if (bytes.length > requestBytesMax) throw etcdError("request is too large");
    try {
      checkFields(schema, bytes);
      return fromBinary(schema, bytes, KNOWN_FIELDS);
    } catch (thrown) {
      if (thrown instanceof Status) throw thrown;
      const { message } = CaucusError.from(thrown);
      throw new Status("internal", `grpc: error unmarshalling request: ${message}`);
    }
  }

  send(_schema: DescMessage, message: Encoded, taken?: () => void): void {
    this.#stream.send(message, taken && { taken });
  }

  answer(_schema: DescMessage, message: Encoded): void {
    this.#stream.send(message);
    this.#stream.finish();
    this.#reader.close();
  }

  async answerInParts(_schema: DescMessage, answer: LongResponse, bytes: number): Promise<void> {
    const stream = this.#stream;
    let left = bytes;
    stream.announce(bytes);
    await answer.send(async (part) => {
      const sent = new Promise((taken) => stream.send([part], { taken }));
      left -= part.length;
      if (left === 0) stream.finish();
      else if (this.isBusy) await sent;
    });
  }

  end(status?: Status): void {
    const stream = this.#stream;
    if (!stream.isOpen) return;
    this.endStatus = status;
    stream.finish(status && trailersOf(status), status && RESETS[status.kind]);
    this.#reader.close();
    if (stream.unsentBytes === 0) return;
    const linger = setTimeout(() => stream.reset(), LINGER_MS).unref();
    this.#context?.onClose(() => clearTimeout(linger));
  }

  cut(status: Status): void {
    this.end(status);
    if (this.#stream.unsentBytes > 0) this.#stream.reset();
  }

  /** Clients of gRPC repeat a refused stream on another connection, even if it is a write. */
  turnAway(status: Status): void {
    if (!this.isOpen) return;
    if (this.#client.dismiss()) this.#stream.reset(ERRORS.refusedStream);
    else this.end(status);
  }

  arrived(): void {
    this.#reader.wake();
  }

  closed(): void {
    this.#reader.close();
    this.#client.callEnded();
    this.#context?.close();
  }
}

/** etcd takes a token without the word `Bearer`. */
export function bearerIn(header: string | string[] | undefined): string | undefined {
  return header === undefined ? undefined : String(header).replace(/^bearer +/i, "");
}
