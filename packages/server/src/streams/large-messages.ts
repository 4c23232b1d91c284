import type { Socket } from "node:net";
import type { MemoryBudget } from "../admission/memory-budget.ts";

/** A watch that waits to send a large message. */
export interface WaitingWatch {
  /** It then tries again, unless it has ended. */
  resume(): void;
}

/**
 * H55: the watches of one connection send their large messages in turns, and the next one only when
 * the connection has taken the one before. So none of them holds up the others for long, and a
 * client that does not read costs the memory of one message.
 */
export class LargeMessages {
  readonly #connection: Socket;
  readonly #budget: MemoryBudget;
  /** In the order of their turns. */
  readonly #waiting = new Set<WaitingWatch>();
  #isSending = false;
  #wait: AbortController | undefined;

  constructor(connection: Socket, budget: MemoryBudget) {
    this.#connection = connection;
    this.#budget = budget;
  }

  /**
   * Whether `watch` may send a message of this size now. If not, it is resumed when it is its turn,
   * and keeps its place until then.
   */
  begin(watch: WaitingWatch, bytes: number): boolean {
    this.#waiting.add(watch);
    const [first] = this.#waiting;
    if (this.#isSending || first !== watch) return false;
    if (this.#budget.take(this.#connection, bytes) !== undefined) {
      this.#wait?.abort();
      this.#wait = new AbortController();
      const { signal } = this.#wait;
      const room = this.#budget.waitForRoom(this.#connection, bytes, signal);
      void room.then(() => signal.aborted || this.#callNext());
      return false;
    }
    this.#waiting.delete(watch);
    this.#isSending = true;
    return true;
  }

  /** Call when the connection has taken the message. */
  end(bytes: number): void {
    this.#budget.giveBack(this.#connection, bytes);
    this.#isSending = false;
    this.#callNext();
  }

  /** Call when `watch` has no large message to send any more. */
  leave(watch: WaitingWatch): void {
    if (this.#waiting.delete(watch)) this.#callNext();
  }

  #callNext(): void {
    const [next] = this.#waiting;
    if (!this.#isSending) next?.resume();
  }
}
