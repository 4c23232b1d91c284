import type { Duplex } from "node:stream";
import { CaucusError } from "@caucus/base";
import type { CallStream, GrpcConnection } from "@caucus/grpc";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { trailersOfError } from "./grpc-status.ts";
import { decodeMessage, tooLarge } from "./wire-rules.ts";

/** While more than this waits to be sent, no further request of the call is read. */
const UNSENT_BYTES_MAX: number = 1024 * 1024;

export interface RequestListener<Request> {
  message(request: Request): void;
  /** Called once: the caller has sent its last message, or the call is over. */
  ended(): void;
}

/** The memory for the messages that are arriving on one connection. */
export interface MessageMemory {
  /** After false, `retry` is called when it is worth asking again. */
  reserve(bytes: number, retry: () => void): boolean;
  release(bytes: number): void;
}

/** Where a call has arrived. */
export interface Arrival {
  readonly stream: CallStream;
  /** What the server was given to serve. */
  readonly connection: Duplex;
  readonly output: Pick<GrpcConnection, "flush">;
  readonly memory: MessageMemory;
  readonly messageBytesMax: number;
}

/** A call from another node. Once it is over, nothing is sent, and nothing throws. */
export class ServerCall<Request, Reply> {
  readonly connection: Duplex;
  readonly #method: MethodDefinition<Request, Reply>;
  readonly #arrival: Arrival;
  #listener: RequestListener<Request> | undefined;
  /** The memory of the request that is arriving. */
  #reservedBytes = 0;
  #isPaused: boolean = false;

  constructor(method: MethodDefinition<Request, Reply>, arrival: Arrival) {
    this.connection = arrival.connection;
    this.#method = method;
    this.#arrival = arrival;
  }

  listen(listener: RequestListener<Request>): void {
    this.#listener = listener;
    const stop = (): void => this.#stopReading();
    this.#arrival.stream.listen({
      reserve: (bytes, isWhole) => this.#reserve(bytes, isWhole),
      message: (bytes, isCompressed) => {
        this.#release();
        const request = decodeMessage(this.#method.requestDeserialize, bytes, isCompressed);
        if (request instanceof CaucusError) this.end(request);
        else listener.message(request);
      },
      ended: stop,
      closed: stop,
    });
  }

  pause(): void {
    this.#isPaused = true;
    this.#arrival.stream.pause();
  }

  /** No request is passed on within this call. */
  resume(): void {
    if (this.#isPaused) queueMicrotask(this.#readOn);
    this.#isPaused = false;
  }

  /** Tells the caller that the call is accepted. The first message does so too. */
  open(): void {
    this.#arrival.stream.open();
  }

  write(reply: Reply): void {
    const { messageBytesMax, stream } = this.#arrival;
    if (!stream.isOpen) return;
    const message = this.#method.responseSerialize(reply);
    if (message.length > messageBytesMax) this.end(tooLarge(messageBytesMax));
    else stream.send([message], { taken: this.#readOn });
  }

  /** Call after a batch, which then does not wait for another turn of the event loop. */
  flush(): void {
    this.#arrival.output.flush();
  }

  end(error?: CaucusError): void {
    this.#arrival.stream.finish(error && trailersOfError(error));
    this.#stopReading();
  }

  readonly #readOn = (): void => {
    if (!this.#isPaused) this.#arrival.stream.resume();
  };

  #reserve(bytes: number, isWhole: boolean): boolean {
    const { memory, messageBytesMax, stream } = this.#arrival;
    if (bytes > messageBytesMax) this.end(tooLarge(messageBytesMax));
    if (!stream.isOpen || stream.unsentBytes > UNSENT_BYTES_MAX) return false;
    if (isWhole) return true;
    if (!memory.reserve(bytes, this.#readOn)) return false;
    this.#reservedBytes = bytes;
    return true;
  }

  #release(): void {
    if (this.#reservedBytes > 0) this.#arrival.memory.release(this.#reservedBytes);
    this.#reservedBytes = 0;
  }

  #stopReading(): void {
    const listener = this.#listener;
    this.#listener = undefined;
    this.#release();
    listener?.ended();
  }
}
