import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import {
  type CallStream,
  ERRORS,
  type GrpcConnection,
  type Headers,
  requestHead,
  STATUS_CODES,
  type StreamListener,
  statusIn,
} from "@caucus/grpc";
import { decodeRelayedAnswer, RELAY_MESSAGE_BYTES_MAX, RELAY_METHOD } from "./relay-messages.ts";

/** An answer without the headers of its connection. */
export interface MemberAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer | Readable;
}

/** Whether a `content-type` is that of Server-Sent Events. */
export function isEventStream(contentType: unknown): boolean {
  return typeof contentType === "string" && contentType.startsWith("text/event-stream");
}

export type CallOutcome =
  /** The answer has begun. */
  | { readonly kind: "answered"; readonly answer: MemberAnswer }
  /** The connection broke before the answer. The member may have executed the request. */
  | { readonly kind: "lost"; readonly why: string };

/** The connection has chosen the member and its protection, so all calls have the same head. */
const HEAD: Uint8Array = requestHead({ authority: "member", usesTls: false }, RELAY_METHOD);

/**
 * Sends an encoded request over a relay. Resolves with undefined if the member has not acted on it, and
 * wants it over HTTP. The call ends when `response` closes, or through the function that `began` gets.
 */
export function relayCall(
  connection: GrpcConnection,
  message: Uint8Array,
  response: ServerResponse | undefined,
  began?: (abandon: () => void) => void,
): Promise<CallOutcome | undefined> {
  return new Promise((resolve) => {
    const stream = message.length <= RELAY_MESSAGE_BYTES_MAX ? connection.open(HEAD) : undefined;
    if (stream === undefined) return resolve(undefined);
    const reader = new AnswerReader(connection, stream, response, resolve);
    began?.(reader.abandon);
    stream.listen(reader);
    stream.send([message]);
    stream.finish();
  });
}

class AnswerReader implements StreamListener {
  readonly #connection: GrpcConnection;
  readonly #stream: CallStream;
  readonly #response: ServerResponse | undefined;
  readonly #settle: (outcome: CallOutcome | undefined) => void;
  #hasBegun = false;
  /** The body of a long answer, until its end. */
  #rest: Readable | undefined;

  constructor(
    connection: GrpcConnection,
    stream: CallStream,
    response: ServerResponse | undefined,
    settle: (outcome: CallOutcome | undefined) => void,
  ) {
    this.#connection = connection;
    this.#stream = stream;
    this.#response = response?.on("close", this.abandon);
    this.#settle = settle;
  }

  readonly abandon = (): void => this.#stream.reset();

  reserve(bytes: number): boolean {
    if (bytes > RELAY_MESSAGE_BYTES_MAX) this.abandon();
    return bytes <= RELAY_MESSAGE_BYTES_MAX;
  }

  message(bytes: Uint8Array): void {
    if (!this.#hasBegun) this.#begin(bytes);
    else if (this.#rest?.push(bytes) === false) this.#stream.pause();
  }

  ended(trailers: Headers | undefined, isWithinMessage: boolean): void {
    if (this.#rest === undefined || isWithinMessage || statusIn(trailers)?.code !== STATUS_CODES.ok)
      return;
    this.#rest.push(null);
    this.#rest = undefined;
  }

  closed(code: number | undefined): void {
    this.#response?.off("close", this.abandon);
    const why = this.#connection.failure ?? "the call has ended early";
    this.#rest?.destroy(new Error(why));
    if (!this.#hasBegun)
      this.#settle(code === ERRORS.refusedStream ? undefined : { kind: "lost", why });
  }

  #begin(bytes: Uint8Array): void {
    const opened = decodeRelayedAnswer(bytes);
    if (opened === undefined) {
      this.abandon();
      return;
    }
    const { headers, isWhole, status } = opened.head;
    this.#hasBegun = true;
    if (!isWhole) {
      this.#rest = new Readable({ read: () => this.#stream.resume() });
      this.#rest
        .on("error", () => {})
        .once("close", this.abandon)
        .push(opened.body);
    }
    this.#settle({
      kind: "answered",
      answer: { status, headers, body: this.#rest ?? opened.body },
    });
  }
}
