/** One gRPC call, on a bare stream of `node:http2`. */
import {
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import { type FramingRules, GrpcFraming, PREFIX_BYTES, prefixed } from "@caucus/base/grpc-framing";
import { type Encoded, type Exchange, sizeOf } from "../calls/exchange.ts";
import { etcdError, Status } from "../calls/status.ts";
import { CloseListeners, writeInPieces } from "./answer-writer.ts";
import { checkFields } from "./field-count.ts";
import { type RequestLimits, RequestReader } from "./request-reader.ts";

/** Up to this size, the pieces of a message are copied into one write. */
const JOINED_BYTES_MAX: number = 16 * 1_024;
const BUSY_BYTES: number = 64 * 1_024;

/** After this long, a stream that has ended is cut if its client has neither read nor closed it. */
const LINGER_MS = 5_000;

/** Like etcd, this reads a request that is a little too large, to say so in the usual words. */
export const REQUEST_SLACK_BYTES: number = 512 * 1_024;

const RULES: FramingRules = {
  // The reader has taken the announced size from its budget.
  growthMax: Number.POSITIVE_INFINITY,
  compressed: () =>
    new Status("unimplemented", "caucus: compressed messages are not read; turn it off"),
  tooLarge: (max, length) =>
    new Status(
      "resourceExhausted",
      `grpc: received message larger than max (${length} vs. ${max})`,
    ),
};

const HEAD: OutgoingHttpHeaders = { ":status": 200, "content-type": "application/grpc" };
const KNOWN_FIELDS = { readUnknownFields: false };
const WITH_TRAILERS = { waitForTrailers: true };
const SUCCESS: OutgoingHttpHeaders = { "grpc-status": "0" };
const UNIT_MS: Readonly<Record<string, number>> = {
  H: 36e5,
  M: 6e4,
  S: 1e3,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** What the calls of one connection share. */
export interface GrpcConnection {
  readonly socket: Socket;
  readonly limits: RequestLimits;
  /** Asks the client to leave. Returns false if it seems to have come back for lack of a choice. */
  dismiss(): boolean;
}

export class GrpcExchange implements Exchange {
  readonly transport = "grpc";
  readonly socket: Socket;
  readonly bearer: string | undefined;
  readonly wantsLeader: boolean;
  readonly timeoutMs: number | undefined;
  readonly #stream: ServerHttp2Stream;
  readonly #connection: GrpcConnection;
  readonly #reader: RequestReader;
  readonly #closed = new CloseListeners();
  /** Set while a message is written in pieces: what must wait for its last one. */
  #later: (() => void)[] | undefined;
  #status: Status | undefined;
  #hasEnded = false;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: GrpcConnection) {
    const { limits, socket } = connection;
    this.socket = socket;
    this.bearer = bearerIn(headers["token"] ?? headers.authorization);
    this.wantsLeader = headers["hasleader"] === "true";
    this.timeoutMs = timeoutIn(headers["grpc-timeout"]);
    this.#stream = stream;
    this.#connection = connection;
    const framing = new GrpcFraming(limits.requestBytesMax + REQUEST_SLACK_BYTES, RULES);
    this.#reader = new RequestReader(stream, framing, socket, limits);
    stream.on("close", () => {
      this.#reader.close();
      this.#closed.call();
    });
  }

  get isOpen(): boolean {
    return !(this.#hasEnded || this.#stream.closed || this.#stream.destroyed);
  }

  get isBusy(): boolean {
    return this.#later !== undefined || this.#stream.writableLength > BUSY_BYTES;
  }

  async read<Schema extends DescMessage>(
    schema: Schema,
    isDue?: boolean,
  ): Promise<MessageShape<Schema> | undefined> {
    const bytes = await this.#reader.read(isDue);
    if (bytes === undefined || !this.isOpen) return undefined;
    if (bytes.length > this.#connection.limits.requestBytesMax)
      throw etcdError("request is too large");
    try {
      checkFields(schema, bytes);
      return fromBinary(schema, bytes, KNOWN_FIELDS);
    } catch (thrown) {
      if (thrown instanceof Status) throw thrown;
      const { message } = CaucusError.from(thrown);
      throw new Status("internal", `grpc: error unmarshalling request: ${message}`);
    }
  }

  send(_schema: DescMessage, message: Encoded, taken?: () => void, moved?: () => void): void {
    if (!this.#begin()) {
      if (taken !== undefined) setImmediate(taken);
      return;
    }
    this.#write(framed(message), taken, moved);
  }

  answer(_schema: DescMessage, message: Encoded, taken?: (bytes: number) => void): void {
    if (!this.#begin()) return;
    this.#hasEnded = true;
    const parts = framed(message);
    if (parts.length === 1) this.#finish(parts[0]);
    else writeInPieces(this.#stream, parts, taken, () => this.#finish(undefined));
  }

  end(status?: Status): void {
    if (!this.isOpen) return;
    this.#hasEnded = true;
    this.#status = status;
    if (!this.#stream.headersSent) {
      this.#stream.respond({ ...HEAD, ...trailersOf(status) }, { endStream: true });
    }
    this.#finish(undefined);
    const linger = setTimeout(() => this.#stream.destroy(), LINGER_MS).unref();
    this.onClose(() => clearTimeout(linger));
  }

  /** Clients of gRPC repeat a refused stream on another connection, even if it is a write. */
  turnAway(status: Status): void {
    if (!this.isOpen) return;
    if (this.#connection.dismiss()) this.#stream.close(constants.NGHTTP2_REFUSED_STREAM);
    else this.end(status);
  }

  onClose(closed: () => void): void {
    this.#closed.add(closed);
  }

  #begin(): boolean {
    const stream = this.#stream;
    if (!this.isOpen || stream.headersSent) return this.isOpen;
    stream.respond(HEAD, WITH_TRAILERS);
    stream.on("wantTrailers", () => stream.sendTrailers(trailersOf(this.#status)));
    return true;
  }

  #write(parts: Encoded, taken: (() => void) | undefined, moved: (() => void) | undefined): void {
    if (this.#later !== undefined) this.#later.push(() => this.#write(parts, taken, moved));
    else if (moved === undefined) {
      for (const [place, part] of parts.entries())
        this.#stream.write(part, place === parts.length - 1 ? taken : undefined);
    } else {
      const later: (() => void)[] = [];
      this.#later = later;
      writeInPieces(this.#stream, parts, moved, () => {
        this.#later = undefined;
        for (const write of later) write();
        taken?.();
      });
    }
  }

  #finish(last: Uint8Array | undefined): void {
    this.#reader.close();
    if (this.#later !== undefined) this.#later.push(() => this.#finish(last));
    else if (!this.#stream.writableEnded) this.#stream.end(last);
  }
}

/** etcd takes a token without the word `Bearer`. */
export function bearerIn(header: string | string[] | undefined): string | undefined {
  return header === undefined ? undefined : String(header).replace(/^bearer +/i, "");
}

function timeoutIn(header: string | string[] | undefined): number | undefined {
  if (typeof header !== "string" || !/^\d{1,8}[HMSmun]$/.test(header)) return undefined;
  return Math.ceil(Number.parseInt(header, 10) * (UNIT_MS[header.slice(-1)] ?? 1));
}

function framed(message: Encoded): Encoded {
  const length = sizeOf(message);
  const isJoined = length <= JOINED_BYTES_MAX;
  const first = prefixed(length, isJoined ? length : 0);
  if (!isJoined) return [first, ...message.filter((piece) => piece.length > 0)];
  let at = PREFIX_BYTES;
  for (const piece of message) {
    first.set(piece, at);
    at += piece.length;
  }
  return [first];
}

function trailersOf(status: Status | undefined): OutgoingHttpHeaders {
  if (status === undefined) return SUCCESS;
  const escaped = (text: string): string =>
    Buffer.from(text).toString("hex").toUpperCase().replace(/../g, "%$&");
  const message = status.message.slice(0, 1_000).replace(/[^ -$&-~]+/g, escaped);
  return { "grpc-status": String(status.code), "grpc-message": message };
}
