import type { Socket } from "node:net";
import { Semaphore } from "@caucus/base";
import type { MemoryBudget } from "../memory/memory-budget.ts";
import { Reservation } from "../memory/reservation.ts";

let lastId = 0;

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
  /** Tells the connection from others. */
  readonly id: number = ++lastId;
  readonly #turn = new Semaphore<WaitingWatch>(1);
  /** For the message that is being sent, or else for that of the watch whose turn it is. */
  readonly #reservation: Reservation;
  readonly #connection: Socket;
  readonly #budget: MemoryBudget;
  #sender: WaitingWatch | undefined;
  #lacksMemory = false;

  constructor(connection: Socket, budget: MemoryBudget) {
    this.#reservation = new Reservation(budget, connection);
    this.#connection = connection;
    this.#budget = budget;
  }

  /** Memory for a message that could be shorter, if there is some to spare. Such a message needs no turn. */
  borrow(bytes: number): Reservation | undefined {
    const reservation = new Reservation(this.#budget, this.#connection);
    if (!reservation.tryBorrow(bytes)) return undefined;
    reservation.send(bytes);
    return reservation;
  }

  /**
   * Whether `watch` may send a message of this size now. If not, it is resumed when it is its turn,
   * and keeps its place until then.
   */
  begin(watch: WaitingWatch, bytes: number): boolean {
    const hasTurn = this.#turn.acquire(watch, () => watch.resume());
    if (!hasTurn || this.#sender !== undefined || this.#lacksMemory) return false;
    const held = this.#reservation.hold(bytes);
    const goOn = (): void => {
      this.#lacksMemory = false;
      for (const next of [...this.#turn.holders()]) next.resume();
    };
    held?.then(goOn, goOn);
    this.#lacksMemory = held !== undefined;
    if (this.#lacksMemory) return false;
    this.#reservation.send(bytes);
    this.#sender = watch;
    return true;
  }

  /** Call when the connection has taken the message. */
  end(): void {
    const sender = this.#sender;
    this.#sender = undefined;
    if (sender !== undefined) this.leave(sender);
  }

  /** Call when `watch` has no large message to send any more. */
  leave(watch: WaitingWatch): void {
    if (watch === this.#sender) return;
    if (this.#turn.has(watch)) {
      this.#reservation.stopWaiting();
      this.#reservation.giveBack();
    }
    this.#turn.release(watch);
  }
}
