import type { Socket } from "node:net";
import type { MemoryBudget } from "@caucus/server";
import { type Encoded, type Exchange, sizeOf } from "./exchange.ts";

/** Smaller messages are not counted in the budgets: the number of calls bounds their total. */
export const SMALL_BYTES: number = 4 * 1_024;

/** H29: a message with its share of the budget. Whoever sends it gives that back as the client reads. */
export class HeldAnswer {
  readonly message: Encoded;
  readonly #budget: MemoryBudget;
  readonly #socket: Socket;
  #bytes: number;

  private constructor(message: Encoded, budget: MemoryBudget, socket: Socket, bytes: number) {
    this.message = message;
    this.#budget = budget;
    this.#socket = socket;
    this.#bytes = bytes;
  }

  /** Undefined if the budget has no room for the message. */
  static take(message: Encoded, budget: MemoryBudget, exchange: Exchange): HeldAnswer | undefined {
    const { socket } = exchange;
    const bytes = sizeOf(message);
    if (bytes <= SMALL_BYTES || !exchange.isOpen) return new HeldAnswer(message, budget, socket, 0);
    const hasRoom = budget.take(socket, bytes) === undefined;
    return hasRoom ? new HeldAnswer(message, budget, socket, bytes) : undefined;
  }

  /** What it still holds of the budget. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Even 0 bytes tell the budget that the client is reading. */
  giveBack(bytes: number = this.#bytes): void {
    const freed = Math.min(bytes, this.#bytes);
    this.#bytes -= freed;
    this.#budget.giveBack(this.#socket, freed);
  }
}
