/**
 * H123: lets only a few handshakes advance in each turn of the event loop. A step of a handshake
 * takes milliseconds, and Node performs it as soon as its bytes arrive. A stranger who sent the last
 * byte on a thousand connections at once would stop the node for seconds, and depose a leader.
 *
 * So handshakes take turns at being read. One that is silent holds up the others only for its turn.
 */
import type { Duplex } from "node:stream";
import { guarded, processScheduler } from "@caucus/base";

/** What a step of a handshake is taken to cost. */
const STEP_MS = 1;
export const READING_MAX: number = processScheduler.sliceMs("handshakes") / STEP_MS;
/** Those that have begun get the rest of a turn, so that a crowd finishes its handshakes as it begins them. */
const NEW_PER_TURN_MIN = 4;
/** No handshake shows whether it has bytes, so silent ones would keep the event loop spinning without a pause. */
const PAUSE_MS = 1;

/**
 * H265: a connection takes about 50 kB from the start of its handshake, also if it is then refused, and next to
 * nothing before. So while memory is short, only so many clients may be between that start and their admission.
 */
const PLACES = 128;
/** One that takes longer no longer counts, so that slow clients keep nobody out for good. */
const PLACE_MS = 2_000;
/** The guard's lowest share but 0. */
const SHORT_SHARE: number = 1 / 8;

/** TLS reads from below the stream, where `pause` has no effect. */
type Connection = Duplex & { readonly _handle?: { readStart(): void; readStop(): void } | null };

/** In the order of their turns, each with what lets it go on. */
type Waiting = Map<Connection, () => void>;

export class HandshakeQueue {
  readonly #reading = new Set<Connection>();
  readonly #begun: Waiting = new Map();
  /** Before their first turn. The limits on connections bound their number. */
  readonly #new: Waiting = new Map();
  /** Likewise, the clients that need a place. */
  readonly #unplaced: Waiting = new Map();
  /** Each with the timer that ends its place. */
  readonly #placed = new Map<Connection, NodeJS.Timeout>();
  #timer: NodeJS.Timeout | undefined;

  /** Calls `begin` at the first turn of `socket`. Call `admitted` later if it `isOfClient`. */
  enter(socket: Connection, isOfClient: boolean, begin: () => void): void {
    const needsPlace = isOfClient && (guarded(1) <= SHORT_SHARE || this.#unplaced.size > 0);
    if (needsPlace) {
      socket.once("close", () => this.admitted(socket));
      this.#unplaced.set(socket, () => {
        this.#placed.set(socket, setTimeout(() => this.admitted(socket), PLACE_MS).unref());
        begin();
      });
    } else this.#new.set(socket, begin);
    this.#plan();
  }

  /** Call when the socket is closed, or its handshake is complete. It is then read freely. */
  leave(socket: Connection): void {
    this.#reading.delete(socket);
    this.#new.delete(socket);
    this.#unplaced.delete(socket);
    if (this.#begun.delete(socket) && !socket.destroyed) socket._handle?.readStart();
  }

  /** Frees the place of `socket`, if it has one. */
  admitted(socket: Connection): void {
    clearTimeout(this.#placed.get(socket));
    if (this.#placed.delete(socket)) this.#plan();
  }

  get #placeable(): number {
    return Math.min(this.#unplaced.size, PLACES - this.#placed.size);
  }

  get #coming(): number {
    return Math.min(this.#begun.size + this.#new.size + this.#placeable, READING_MAX);
  }

  #plan(): void {
    if (this.#timer !== undefined || this.#coming === 0) return;
    const ask = (): void => processScheduler.later("handshakes", this.#turn);
    this.#timer = setInterval(ask, PAUSE_MS);
    ask();
  }

  readonly #turn = (): void => {
    processScheduler.charge("handshakes", READING_MAX * STEP_MS);
    const coming = this.#coming;
    const newMax = Math.max(NEW_PER_TURN_MIN, READING_MAX - this.#begun.size);
    for (const socket of this.#reading) {
      if (this.#reading.size + coming <= READING_MAX) break;
      this.#reading.delete(socket);
      socket._handle?.readStop();
      this.#begun.set(socket, () => socket._handle?.readStart());
    }
    const withNew = Math.min(this.#reading.size + newMax, READING_MAX);
    this.#read(this.#new, withNew);
    this.#read(this.#unplaced, Math.min(withNew, this.#reading.size + this.#placeable));
    this.#read(this.#begun, READING_MAX);
    if (this.#coming > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  };

  #read(queue: Waiting, readingMax: number): void {
    for (const [socket, goOn] of queue) {
      if (this.#reading.size >= readingMax) return;
      queue.delete(socket);
      this.#reading.add(socket);
      if (!socket.destroyed) goOn();
    }
  }
}
