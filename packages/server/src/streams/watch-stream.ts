import type {
  KeyValues,
  KeyWatch,
  SinkState,
  WatchEnd,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import type { LargeMessages } from "./large-messages.ts";

/** Up to this size, messages are not counted: the number of watches already bounds their total. */
export const SMALL_MESSAGE_BYTES: number = 16 * 1_024;

/** How a protocol brings the messages of one watch to its client. */
export interface WatchOutlet {
  /** Names the caller in `caucus top`. */
  readonly context?: RequestContext;
  /** Watches with the same one take turns with large messages. Default: their socket. */
  readonly channel?: object;
  /** Whether it can't take `message` now. It then calls `resume` when it can. Default: never. */
  mustWait?(resume: () => void, message: WatchMessage): boolean;
  /** Whether much is waiting for the client already. */
  isBusy(): boolean;
  encode(message: WatchMessage): Buffer;
  /** Calls `taken` when the connection has taken the bytes or has closed, never within this call. */
  send(message: WatchMessage, bytes: Buffer, taken: (() => void) | undefined): void;
  /** The watch has ended by itself. */
  end(reason: WatchEnd): void;
}

/** Counts an open watch, and the bytes of its messages. */
export interface WatchMeter {
  sent(bytes: number): void;
  close(): void;
}

/**
 * H51: one watch of a client. What the client has not read stays within the buffer of its connection
 * and one message.
 */
export class WatchStream implements WatchSink {
  readonly watch: KeyWatch;
  readonly #large: LargeMessages;
  readonly #outlet: WatchOutlet;
  #meter: WatchMeter | undefined;
  #hasEnded = false;

  /** @throws CaucusError like {@link KeyValues.watch} */
  constructor(
    keyValues: Pick<KeyValues, "watch">,
    request: WatchRequest,
    large: LargeMessages,
    outlet: WatchOutlet,
  ) {
    this.#large = large;
    this.#outlet = outlet;
    this.watch = keyValues.watch(request, this);
  }

  measure(meter: WatchMeter): void {
    if (this.#hasEnded) meter.close();
    else this.#meter = meter;
  }

  tell(message: WatchMessage): SinkState {
    if (this.#outlet.mustWait?.(() => this.resume(), message) === true) {
      this.#large.leave(this);
      return "declined";
    }
    const bytes = this.#outlet.encode(message);
    if (bytes.length > SMALL_MESSAGE_BYTES) {
      if (!this.#large.begin(this, bytes.length)) return "declined";
      this.#meter?.sent(bytes.length);
      this.#outlet.send(message, bytes, () => {
        this.#large.end(bytes.length);
        this.resume();
      });
      return "full";
    }
    this.#large.leave(this);
    this.#meter?.sent(bytes.length);
    const isBusy = this.#outlet.isBusy();
    this.#outlet.send(message, bytes, isBusy ? () => this.resume() : undefined);
    return isBusy ? "full" : "ready";
  }

  end(reason: WatchEnd): void {
    this.#outlet.end(reason);
    this.#release();
  }

  resume(): void {
    this.watch.resume();
  }

  close(): void {
    this.watch.close();
    this.#release();
  }

  #release(): void {
    this.#large.leave(this);
    if (!this.#hasEnded) this.#meter?.close();
    this.#hasEnded = true;
  }
}
