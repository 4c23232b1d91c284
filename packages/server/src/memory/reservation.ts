import { CaucusError } from "@caucus/base";
import type { FairSemaphore } from "./fair-semaphore.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import type { Channel } from "./read-progress.ts";

const NOT_APPLIED = { outcome: "not_applied" } as const;

export type Resource = MemoryBudget | FairSemaphore;

/**
 * What one request has of a budget or a semaphore, for one message at a time. Close it when the request ends.
 * H267: it never waits while it holds something.
 */
export class Reservation {
  readonly #resource: Resource;
  readonly #socket: Channel;
  readonly #lender: Resource | undefined;
  #pool: FairSemaphore | undefined;
  #size = 0;
  #isUnread = false;
  #isClosed = false;
  #endWait: ((isLate: boolean) => void) | undefined;

  /** H104: while half of the `lender` stays free, that is used first. */
  constructor(resource: Resource, socket: Channel, lender?: Resource) {
    this.#resource = resource;
    this.#socket = socket;
    this.#lender = lender;
  }

  /** In bytes, or in what its semaphore counts. */
  get size(): number {
    return this.#size;
  }

  /** Who holds this much has its pool alone. */
  get max(): number {
    return Math.max(this.#resource.max, this.#lender?.max ?? 0);
  }

  /** Adds `size` if it fits now into that `part` of the total. */
  tryGrow(size: number, part = 1): boolean {
    const fits = this.#poolFor(size).hasRoom(this.#socket, size, part);
    if (fits) this.#set(this.#size + size, this.#isUnread);
    return fits;
  }

  /** Like `tryGrow`, but closes no connection, and leaves half of each limit to those who can't do without. */
  tryBorrow(size: number): boolean {
    return this.#poolFor(size).canLend(this.#socket, size) && this.tryGrow(size);
  }

  /** Reserves `size` if it fits now. Whatever it holds already counts as enough. */
  tryHold(size: number): boolean {
    return this.#size > 0 || this.#isClosed || this.tryGrow(size);
  }

  /**
   * Like `tryHold`, and returns a promise only if it has to wait. That rejects with CaucusError: `overloaded`
   * after `timeoutMs`, or `aborted` if the request or its connection ends.
   */
  hold(size: number, timeoutMs?: number): Promise<void> | undefined {
    return this.tryHold(size) ? undefined : this.#wait(size, timeoutMs);
  }

  /** Counts what the message really takes, whatever the limits say. */
  resize(size: number, isUnread = false): void {
    this.#set(size, isUnread);
  }

  /** Like `resize`, for a message that the client must now read, or lose its connection to a waiter. */
  send(size: number): void {
    this.#set(size, true);
  }

  giveBack(): void {
    this.#set(0, false);
  }

  close(): void {
    this.giveBack();
    this.#isClosed = true;
    this.stopWaiting();
  }

  /** `hold` then resolves, with nothing reserved. */
  stopWaiting(): void {
    this.#endWait?.(false);
  }

  #poolFor(size: number): FairSemaphore {
    if (this.#size > 0 && this.#pool !== undefined) return this.#pool;
    const lent = this.#lender?.poolFor(size);
    return lent?.canLend(this.#socket, size) === true ? lent : this.#resource.poolFor(size);
  }

  async #wait(size: number, timeoutMs: number | undefined): Promise<void> {
    const socket = this.#socket;
    const pool = this.#poolFor(size);
    let timer: NodeJS.Timeout | undefined;
    const isLate = await new Promise<boolean>((resolve) => {
      if (socket.destroyed) return resolve(false);
      const grant = (): void => {
        this.resize(size);
        resolve(false);
      };
      const withdraw = pool.enqueue(socket, { size, grant });
      this.#endWait = (isOver) => {
        withdraw();
        resolve(isOver);
      };
      if (timeoutMs !== undefined) timer = setTimeout(this.#endWait, Math.max(1, timeoutMs), true);
    });
    clearTimeout(timer);
    if (this.#isClosed || socket.destroyed)
      throw new CaucusError("aborted", "the client has gone", NOT_APPLIED);
    if (isLate) throw CaucusError.overloaded(pool.refuse(socket, size), NOT_APPLIED);
  }

  #set(size: number, isUnread: boolean): void {
    const before = this.#size;
    if (this.#isClosed || (size === before && (size === 0 || isUnread === this.#isUnread))) return;
    const unread = (isUnread ? size : 0) - (this.#isUnread ? before : 0);
    this.#pool = this.#poolFor(size);
    this.#size = size;
    this.#isUnread = isUnread;
    this.#pool.add(this.#socket, size - before, unread);
  }
}
