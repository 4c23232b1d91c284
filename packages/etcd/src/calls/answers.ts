import type { DescMessage } from "@bufbuild/protobuf";
import type { MemoryBudget } from "@caucus/server";
import { Reservation } from "@caucus/server/internal";
import { type Encoded, type Exchange, SMALL_BYTES, sizeOf } from "./exchange.ts";

/** H29: sends the answers of one call within the budget. The call waits for room until its deadline. */
export class AnswerRoom {
  readonly #budget: MemoryBudget;
  readonly #exchange: Exchange;
  #reserved: Reservation | undefined;

  constructor(budget: MemoryBudget, exchange: Exchange) {
    this.#budget = budget;
    this.#exchange = exchange;
  }

  /** Returns a promise only if it has to wait. A write calls it before it is proposed. */
  hold(bytes: number): Promise<void> | undefined {
    return bytes <= SMALL_BYTES ? undefined : this.#reservation().hold(bytes);
  }

  /** The result of `read`, with room for it. One that has none is dropped, and read again later. */
  fit<Result extends Encoded | undefined>(read: () => Promise<Result>): Promise<Result> {
    return read().then((message) => this.hold(sizeOf(message ?? []))?.then(read) ?? message);
  }

  /** Sends the last answer, which counts even if it is larger than its room. */
  answer(schema: DescMessage, message: Encoded): void {
    const bytes = sizeOf(message);
    const reservation = bytes > SMALL_BYTES ? this.#reservation() : this.#reserved;
    reservation?.send(bytes);
    this.#exchange.answer(schema, message, reservation && ((taken) => reservation.giveBack(taken)));
  }

  #reservation(): Reservation {
    if (this.#reserved !== undefined) return this.#reserved;
    const reservation = new Reservation(this.#budget, this.#exchange.socket);
    this.#exchange.onClose(() => reservation.close());
    this.#reserved = reservation;
    return reservation;
  }
}
