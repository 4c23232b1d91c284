import { CaucusError } from "@caucus/base";
import type { Standing } from "@caucus/node/internal";
import type { Budgets } from "../memory/budgets.ts";
import type { MemoryBudget } from "../memory/memory-budget.ts";
import type { Channel } from "../memory/memory-pool.ts";
import { Reservation } from "../memory/reservation.ts";

/** Of keys and values. A page has one record even if that is larger. */
export const PAGE_BYTES: number = 2 * 1_024 * 1_024;
/** One page is sent while the next one is read. */
export const SLOT_BYTES: number = 2 * PAGE_BYTES;
/** More than any budget has, so such a reservation is granted to one answer at a time. */
const EXCLUSIVE_BYTES: number = 2 ** 40;

/** The request that an answer is for. */
export interface Recipient {
  readonly socket: Channel;
  readonly standing: Standing;
  /** For how long it waits for memory. Default: until it is closed. */
  readonly waitMs?: number | undefined;
  /** Calls `closed` once the request is over, or at once if it is over already. */
  onClose(closed: () => void): void;
}

/** The bytes of an answer. */
export interface Pieces {
  readonly pieces: Uint8Array[];
  /** What follows the pieces, and is read only as the client takes it. */
  readonly rest?: AsyncIterator<Uint8Array> | undefined;
}

export function bytesIn(pieces: readonly Uint8Array[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

/** The memory in which one request builds and sends a long answer. It is freed when the request ends. */
export class AnswerMemory {
  readonly recipient: Recipient;
  /**
   * What may be built. `small`: what can be read at once, without a reservation. `page`: an answer of at
   * most `pageBytes`. `slot`: any answer.
   */
  scope: "small" | "page" | "slot" = "small";
  pageBytes = 0;
  readonly #budgets: Budgets;
  #budget: MemoryBudget;
  #reservation: Reservation | undefined;
  /** What the answer has of `Budgets.gathered`, and in all. */
  #gatheredBytes = 0;
  #bytes = 0;
  #isExclusive = false;
  #isClosed = false;

  constructor(budgets: Budgets, recipient: Recipient) {
    this.recipient = recipient;
    this.#budgets = budgets;
    this.#budget = budgets.of[recipient.standing].answers;
  }

  /** @throws CaucusError `aborted` if the request has ended */
  check(): void {
    if (this.#isClosed)
      throw new CaucusError("aborted", "the client has gone", { outcome: "not_applied" });
  }

  /** Gives back what is reserved, and reserves `bytes` if they fit now. */
  tryReserve(budget: MemoryBudget, bytes: number): boolean {
    return this.#renew(budget).tryHold(bytes);
  }

  /** Gives back what is reserved, and waits for `bytes`. */
  async reserve(budget: MemoryBudget, bytes: number): Promise<void> {
    await this.#renew(budget).hold(bytes, this.recipient.waitMs);
  }

  /** Takes pieces for as long as there is spare memory for them. The others are left to be streamed. */
  async gather(source: AsyncIterator<Uint8Array>): Promise<Pieces> {
    const pieces: Uint8Array[] = [];
    for (let bytes = 0; this.#tryGrow(bytes); ) {
      const { done, value } = await source.next();
      if (done === true) return { pieces };
      pieces.push(value);
      bytes += value.length;
    }
    return { pieces, rest: source };
  }

  /**
   * For an answer that can't be streamed: resolves when it may add a page to its `bytes`. Beyond the
   * spare memory, only one answer at a time grows. It then waits for nothing else, so all end in time.
   */
  async grow(bytes: number): Promise<void> {
    if (!this.#tryGrow(bytes)) await this.#becomeExclusive();
    if (this.#isExclusive) this.count(bytes + PAGE_BYTES, false);
  }

  async #becomeExclusive(): Promise<void> {
    // In the budget of the slots, this could wait for its own slot.
    const { answers } = this.#budgets.of[this.recipient.standing];
    const exclusive = new Reservation(answers, this.recipient.socket);
    this.recipient.onClose(() => exclusive.close());
    await exclusive.hold(EXCLUSIVE_BYTES, this.recipient.waitMs);
    this.#reservation?.close();
    this.#reservation = exclusive;
    this.#budget = answers;
    this.#isExclusive = true;
    this.#setGathered(0);
  }

  /** Counts what the answer has now. While it `isUnread`, a client that reads nothing can lose it. */
  count(bytes: number, isUnread: boolean): void {
    this.#bytes = bytes;
    this.#setGathered(Math.min(this.#gatheredBytes, Math.max(0, bytes - SLOT_BYTES)));
    if (isUnread) this.#reservation?.send(bytes - this.#gatheredBytes);
    else this.#reservation?.resize(bytes - this.#gatheredBytes);
  }

  /** `heir` still sends the same answer, and pays for it before its memory is offered to others. */
  close(heir?: AnswerMemory): void {
    if (heir !== undefined && this.#bytes > 0) {
      heir.#renew(this.#budget);
      heir.#setGathered(this.#gatheredBytes);
      heir.count(this.#bytes, true);
    }
    this.#isClosed = true;
    this.#setGathered(0);
    this.#reservation?.close();
  }

  #renew(budget: MemoryBudget): Reservation {
    this.check();
    this.#reservation?.close();
    this.#budget = budget;
    this.#reservation = new Reservation(budget, this.recipient.socket);
    return this.#reservation;
  }

  #tryGrow(bytes: number): boolean {
    this.check();
    if (this.scope !== "slot" || this.#isExclusive) return true;
    const { bytes: ofAll, bytesMax } = this.#budgets.gathered;
    const wanted = Math.max(0, bytes + PAGE_BYTES - SLOT_BYTES);
    const fits = wanted <= bytesMax / 2 && ofAll - this.#gatheredBytes + wanted <= bytesMax;
    if (fits) this.#setGathered(wanted);
    return fits;
  }

  #setGathered(bytes: number): void {
    this.#budgets.gathered.bytes += bytes - this.#gatheredBytes;
    this.#gatheredBytes = bytes;
  }
}
