import { CLOSE_CODES } from "../../websockets/accept-websockets.ts";
import { type BeatingSocket, Heartbeat } from "../../websockets/heartbeat.ts";

/** The part of a WebSocket that the feed uses. */
export interface EventSocket extends BeatingSocket {
  /** Bytes sent but not yet taken by the operating system. */
  readonly bufferedAmount: number;
  send(text: string): void;
  close(code: number, reason: string): void;
}

export interface EventClientLimits {
  /** Interval between pings. A client must answer each ping before the next one is due. */
  readonly pingMs: number;
  /** Sends nothing while more than this many bytes are buffered. */
  readonly waitingBytesMax: number;
  /** Closes a client whose buffer stays above `waitingBytesMax` for this long. */
  readonly slowMs: number;
}

/**
 * One client of the feed. It gets the latest state, never a queue of older ones: while the client
 * does not read, states are skipped.
 */
export class EventClient {
  readonly #socket: EventSocket;
  readonly #limits: EventClientLimits;
  readonly #heartbeat: Heartbeat;
  /** The last message sent. */
  #told: string | undefined;
  #behindSinceMs: number | undefined;
  #pingedMs: number;

  constructor(socket: EventSocket, limits: EventClientLimits, nowMs: number) {
    this.#socket = socket;
    this.#limits = limits;
    this.#heartbeat = new Heartbeat(socket);
    this.#pingedMs = nowMs;
  }

  /** Records that the client has answered a ping. */
  answered(): void {
    this.#heartbeat.heard();
  }

  tell(message: string | undefined, nowMs: number): void {
    const { slowMs, waitingBytesMax } = this.#limits;
    if (message === undefined || message === this.#told) return;
    if (this.#socket.bufferedAmount <= waitingBytesMax) {
      this.#behindSinceMs = undefined;
      this.#told = message;
      this.#socket.send(message);
      return;
    }
    this.#behindSinceMs ??= nowMs;
    if (nowMs - this.#behindSinceMs < slowMs) return;
    this.#socket.close(CLOSE_CODES.tryLater, `the client read nothing for ${slowMs} ms`);
    // Do not wait for the closing frame: it may never get past the data already buffered.
    this.#socket.terminate();
  }

  ping(nowMs: number): void {
    if (nowMs - this.#pingedMs < this.#limits.pingMs) return;
    this.#pingedMs = nowMs;
    this.#heartbeat.beat();
  }
}
