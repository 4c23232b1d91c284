import type { Socket } from "node:net";
import { guarded } from "@caucus/base";

/** While memory is short, so many connections may be between the start of TLS and their admission. */
const PLACES = 128;
/** One that takes longer no longer counts, so that slow clients keep nobody out for good. */
const PLACE_MS = 2_000;
/** The guard's lowest share but 0. */
const SHORT_SHARE = 1 / 8;

/**
 * H265: a connection takes about 50 kB from the start of its handshake, also if it is then refused. Before that it
 * takes next to nothing, so that is where a crowd waits.
 */
export class HandshakeGate {
  /** Each with the timer that ends its place. */
  readonly #passed = new Map<Socket, NodeJS.Timeout>();
  readonly #waiting = new Map<Socket, () => void>();

  get waiting(): number {
    return this.#waiting.size;
  }

  /** Calls `pass` at once or later, unless the socket closes first. */
  enter(socket: Socket, pass: () => void): void {
    if (guarded(1) > SHORT_SHARE && this.#waiting.size === 0) pass();
    else {
      this.#waiting.set(socket, pass);
      socket.once("close", () => this.leave(socket));
      this.#letPass();
    }
  }

  /** Call this when the connection is admitted. */
  leave(socket: Socket): void {
    clearTimeout(this.#passed.get(socket));
    if (this.#passed.delete(socket) || this.#waiting.delete(socket)) this.#letPass();
  }

  #letPass(): void {
    for (const [socket, pass] of this.#waiting) {
      if (this.#passed.size >= PLACES) return;
      this.#waiting.delete(socket);
      this.#passed.set(socket, setTimeout(() => this.leave(socket), PLACE_MS).unref());
      pass();
    }
  }
}
