import type { ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";
import type { CaucusError } from "@caucus/base";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { framed, isTooLarge, MessageReader, tooLarge } from "./framing.ts";
import { GRPC_TYPE, trailersOf } from "./grpc-status.ts";

/** While more than this waits to be sent, no further request of the call is read. */
const UNSENT_BYTES_MAX: number = 1024 * 1024;

/** After this long, in ms, a call that has ended is cut if its caller has not closed it. */
const LINGER_MS = 5_000;

const HEAD = { ":status": 200, "content-type": GRPC_TYPE };

export interface RequestListener<Request> {
  message(request: Request): void;
  /** Called once: the caller has sent its last message, or the call is over. */
  ended(): void;
}

/** Where a call has arrived. */
export interface Arrival {
  readonly stream: ServerHttp2Stream;
  /** What the server was given to serve. */
  readonly connection: Duplex;
  readonly messageBytesMax: number;
}

/** A call from another node. Once it is over, nothing is sent, and nothing throws. */
export class ServerCall<Request, Reply> {
  readonly connection: Duplex;
  readonly #method: MethodDefinition<Request, Reply>;
  readonly #stream: ServerHttp2Stream;
  readonly #messageBytesMax: number;
  #reader: MessageReader<Request> | undefined;
  #listener: RequestListener<Request> | undefined;
  #error: CaucusError | undefined;
  #hasEnded: boolean = false;

  constructor(method: MethodDefinition<Request, Reply>, arrival: Arrival) {
    this.connection = arrival.connection;
    this.#method = method;
    this.#stream = arrival.stream;
    this.#messageBytesMax = arrival.messageBytesMax;
  }

  listen(listener: RequestListener<Request>): void {
    this.#listener = listener;
    this.#reader = new MessageReader(this.#stream, this.#messageBytesMax, {
      decode: this.#method.requestDeserialize,
      take: (request) => listener.message(request),
      fail: (error) => this.end(error),
    });
    const stop = (): void => this.#stopReading();
    this.#stream.on("end", stop).on("close", stop);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  /** Tells the caller that the call is accepted. The first message does so too. */
  open(): void {
    const stream = this.#stream;
    if (!this.#isOpen() || stream.headersSent) return;
    stream.respond(HEAD, { waitForTrailers: true });
    stream.once("wantTrailers", () => stream.sendTrailers(trailersOf(this.#error)));
  }

  write(reply: Reply): void {
    if (!this.#isOpen()) return;
    const message = framed(this.#method.responseSerialize(reply));
    if (isTooLarge(message, this.#messageBytesMax)) {
      this.end(tooLarge(this.#messageBytesMax));
      return;
    }
    this.open();
    const stream = this.#stream;
    stream.write(message);
    if (stream.writableLength <= UNSENT_BYTES_MAX || stream.isPaused()) return;
    stream.pause().once("drain", () => stream.resume());
  }

  end(error?: CaucusError): void {
    if (!this.#isOpen()) return;
    this.#hasEnded = true;
    this.#error = error;
    endStream(this.#stream, error);
    this.#stopReading();
  }

  #isOpen(): boolean {
    return !(this.#hasEnded || this.#stream.closed || this.#stream.destroyed);
  }

  #stopReading(): void {
    const listener = this.#listener;
    this.#listener = undefined;
    this.#reader?.stop();
    listener?.ended();
  }
}

/** Ends an open stream, and drops what the caller still sends. */
export function endStream(stream: ServerHttp2Stream, error: CaucusError | undefined): void {
  if (stream.headersSent) stream.end();
  else stream.respond({ ...HEAD, ...trailersOf(error) }, { endStream: true });
  const linger = setTimeout(() => stream.destroy(), LINGER_MS).unref();
  stream.resume().once("close", () => clearTimeout(linger));
}
