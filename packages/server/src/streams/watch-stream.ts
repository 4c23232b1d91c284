import type {
  KeyValues,
  KeyWatch,
  RevisionMessage,
  SinkState,
  Taken,
  WatchEnd,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import { type Encode, JoinedMessages, SMALL_MESSAGE_BYTES } from "./joined-messages.ts";
import type { LargeMessages } from "./large-messages.ts";

/** What a watch may send without a budget while its connection is busy. All watches of a connection may add as much. */
const BUSY_FREE_BYTES = 1_024;

/** How a protocol brings the messages of one watch to its client. */
export interface WatchOutlet {
  /** Names the caller in `caucus top`. */
  readonly context?: RequestContext;
  /** Watches with the same one take turns with large messages. Default: their socket. */
  readonly channel?: object;
  /** Whether it can't take `message` now. It then calls `resume` when it can. Default: never. */
  mustWait?(resume: () => void, message: WatchMessage): boolean;
  /** Whether it has reserved the memory of its next message itself. The watch then waits until that is taken. Default: never. */
  hasMemory?(): boolean;
  /** How many bytes it holds for each byte that `encode` returns. Default 1. */
  readonly growth?: number;
  /** Whether much is waiting for the client already. */
  isBusy(): boolean;
  /** Watches with the same function share what is joined. */
  readonly encode: Encode;
  /** Calls `taken` when the connection has taken the bytes or has closed, never within this call. */
  send(message: WatchMessage, bytes: Buffer, taken: (() => void) | undefined): void;
  /** Like `send`, for several revisions. */
  sendJoined(joined: JoinedMessages, taken: (() => void) | undefined): void;
  /** The last revision that may be joined to earlier ones now. Default: any. */
  lastJoined?(): number;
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
  readonly isStream = true;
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
    this.watch = keyValues.watch({ ...request, connection: large.id }, this);
  }

  measure(meter: WatchMeter): void {
    if (this.#hasEnded) meter.close();
    else this.#meter = meter;
  }

  tell(message: WatchMessage): SinkState {
    if (this.#mustWait(message)) return "declined";
    const bytes = this.#outlet.encode(message);
    const hasMemory = this.#outlet.hasMemory?.() === true;
    const isBusy = hasMemory || this.#outlet.isBusy();
    const isFree = hasMemory || bytes.length <= (isBusy ? BUSY_FREE_BYTES : SMALL_MESSAGE_BYTES);
    const heldBytes = bytes.length * (this.#outlet.growth ?? 1);
    // A connection that reads is busy too, with a crowd of watches. With spare memory, those need no turns.
    const mayBorrow = !isFree && bytes.length <= SMALL_MESSAGE_BYTES;
    const borrowed = mayBorrow ? this.#large.borrow(heldBytes) : undefined;
    if (!isFree && borrowed === undefined) {
      if (!this.#large.begin(this, heldBytes)) return "declined";
      this.#meter?.sent(bytes.length);
      this.#outlet.send(message, bytes, () => {
        this.#large.end();
        this.resume();
      });
      return "full";
    }
    this.#large.leave(this);
    this.#meter?.sent(bytes.length);
    const taken = (): void => {
      borrowed?.close();
      this.resume();
    };
    this.#outlet.send(message, bytes, isBusy ? taken : undefined);
    return isBusy ? "full" : "ready";
  }

  /** H56: it never waits for memory, but joins less. */
  tellJoined(messages: readonly RevisionMessage[]): Taken | undefined {
    const outlet = this.#outlet;
    const last = outlet.lastJoined?.() ?? Number.POSITIVE_INFINITY;
    const wanted = JoinedMessages.of(messages, outlet.encode).upToRevision(last);
    if (wanted.pieces.length < 2) return undefined;
    if (this.#mustWait(messages[0] as RevisionMessage)) return { count: 0, state: "declined" };
    const isBusy = outlet.isBusy();
    const freeBytes = isBusy ? BUSY_FREE_BYTES : SMALL_MESSAGE_BYTES;
    const heldBytes = wanted.bytes * (outlet.growth ?? 1);
    const borrowed = wanted.bytes > freeBytes ? this.#large.borrow(heldBytes) : undefined;
    const joined = borrowed === undefined ? wanted.upToBytes(freeBytes) : wanted;
    if (joined.pieces.length === 0) return undefined;
    this.#large.leave(this);
    this.#meter?.sent(joined.bytes);
    const taken = (): void => {
      borrowed?.close();
      if (isBusy) this.resume();
    };
    outlet.sendJoined(joined, isBusy || borrowed !== undefined ? taken : undefined);
    return { count: joined.pieces.length, state: isBusy ? "full" : "ready" };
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

  #mustWait(message: WatchMessage): boolean {
    if (this.#outlet.mustWait?.(() => this.resume(), message) !== true) return false;
    this.#large.leave(this);
    return true;
  }

  #release(): void {
    this.#large.leave(this);
    if (!this.#hasEnded) this.#meter?.close();
    this.#hasEnded = true;
  }
}
