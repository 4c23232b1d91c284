/**
 * H123: lets only a few handshakes advance in each turn of the event loop. A step of a handshake
 * takes milliseconds, and Node performs it as soon as its bytes arrive. A stranger who sent the last
 * byte on a thousand connections at once would stop the node for seconds, and depose a leader.
 *
 * So handshakes take turns at being read. One that is silent holds up the others only for its turn.
 */
import type { Duplex } from "node:stream";

export const HANDSHAKES_PER_TURN = 16;
/** Those that have begun get the rest of a turn, so that a crowd finishes its handshakes as it begins them. */
const NEW_PER_TURN_MIN = 4;

/** TLS reads from below the stream, where `pause` has no effect. */
type Connection = Duplex & { readonly _handle?: { readStart(): void; readStop(): void } | null };

export class HandshakeTurns {
  readonly #reading = new Set<Connection>();
  /** In the order of their turns, each with what lets it go on. */
  readonly #waiting = new Map<Connection, () => void>();
  /** Likewise, before their first turn. The limits on connections bound their number. */
  readonly #new = new Map<Connection, () => void>();
  #timer: NodeJS.Timeout | undefined;

  /** Calls `begin` at the first turn of `socket`. */
  enter(socket: Connection, begin: () => void): void {
    this.#new.set(socket, begin);
    this.#timer ??= setInterval(() => this.#turn(), 1);
  }

  /** Call when the socket is closed, or its handshake is complete. It is then read freely. */
  leave(socket: Connection): void {
    this.#reading.delete(socket);
    this.#new.delete(socket);
    if (this.#waiting.delete(socket) && !socket.destroyed) socket._handle?.readStart();
  }

  #turn(): void {
    const coming = Math.min(this.#waiting.size + this.#new.size, HANDSHAKES_PER_TURN);
    const newMax = Math.max(NEW_PER_TURN_MIN, HANDSHAKES_PER_TURN - this.#waiting.size);
    for (const socket of this.#reading) {
      if (this.#reading.size + coming <= HANDSHAKES_PER_TURN) break;
      this.#reading.delete(socket);
      socket._handle?.readStop();
      this.#waiting.set(socket, () => socket._handle?.readStart());
    }
    this.#read(this.#new, Math.min(this.#reading.size + newMax, HANDSHAKES_PER_TURN));
    this.#read(this.#waiting, HANDSHAKES_PER_TURN);
    if (this.#waiting.size + this.#new.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #read(queue: Map<Connection, () => void>, readingMax: number): void {
    for (const [socket, goOn] of queue) {
      if (this.#reading.size >= readingMax) return;
      queue.delete(socket);
      this.#reading.add(socket);
      if (!socket.destroyed) goOn();
    }
  }
}
