import type { Socket } from "node:net";
import type { MemoryBudget } from "../memory/memory-budget.ts";
import { Reservation } from "../memory/reservation.ts";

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
  /** For the message that is being sent, or else for that of the first watch. */
  #room: Reservation | undefined;
  #lacksRoom = false;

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
    if (this.#isSending || this.#lacksRoom || first !== watch) return false;
    this.#room ??= new Reservation(this.#budget, this.#connection);
    const room = this.#room;
    const held = room.hold(bytes);
    if (held !== undefined) {
      this.#lacksRoom = true;
      const goOn = (): void => {
        if (room !== this.#room) return;
        this.#lacksRoom = false;
        this.#callNext();
      };
      held.then(goOn, goOn);
      return false;
    }
    room.send(bytes);
    this.#waiting.delete(watch);
    this.#isSending = true;
    return true;
  }

  /** Call when the connection has taken the message. */
  end(_bytes?: number): void {
    this.#room?.giveBack();
    this.#isSending = false;
    this.#callNext();
  }

  /** Call when `watch` has no large message to send any more. */
  leave(watch: WaitingWatch): void {
    if (!this.#waiting.has(watch)) return;
    const [first] = this.#waiting;
    if (first === watch && !this.#isSending) {
      this.#room?.close();
      this.#room = undefined;
      this.#lacksRoom = false;
    }
    this.#waiting.delete(watch);
    this.#callNext();
  }

  #callNext(): void {
    const [next] = this.#waiting;
    if (!this.#isSending) next?.resume();
  }
}
