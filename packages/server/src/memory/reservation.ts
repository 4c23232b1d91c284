import { CaucusError } from "@caucus/base";
import type { MemoryBudget } from "./memory-budget.ts";
import type { MemoryPool } from "./memory-pool.ts";
import type { Channel } from "./read-progress.ts";

const NOT_APPLIED = { outcome: "not_applied" } as const;

/** What one request has of a budget, for one message at a time. Close it when the request ends. */
export class Reservation {
  readonly #budget: MemoryBudget;
  readonly #socket: Channel;
  #pool: MemoryPool | undefined;
  #bytes = 0;
  #isUnread = false;
  #isClosed = false;
  #endWait: ((isLate: boolean) => void) | undefined;

  constructor(budget: MemoryBudget, socket: Channel) {
    this.#budget = budget;
    this.#socket = socket;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get bytesMax(): number {
    return this.#budget.bytesMax;
  }

  /** Adds `bytes` if they fit now. */
  tryGrow(bytes: number): boolean {
    const fits = this.#poolFor(bytes).hasRoom(this.#socket, bytes);
    if (fits) this.#set(this.#bytes + bytes, this.#isUnread);
    return fits;
  }

  /** Like `tryGrow`, but leaves half of each limit to those who can't do without. */
  tryBorrow(bytes: number): boolean {
    return this.#poolFor(bytes).canLend(this.#socket, bytes) && this.tryGrow(bytes);
  }

  /**
   * Reserves `bytes` if they fit now. A request that has room already never waits for more, because
   * such requests could wait for each other.
   */
  tryHold(bytes: number): boolean {
    return this.#bytes > 0 || this.#isClosed || this.tryGrow(bytes);
  }

  /**
   * Reserves `bytes`, and returns a promise only if it has to wait for them. That rejects with
   * CaucusError: `overloaded` after `timeoutMs`, or `aborted` if the request or its connection ends.
   */
  hold(bytes: number, timeoutMs?: number): Promise<void> | undefined {
    return this.tryHold(bytes) ? undefined : this.#wait(bytes, timeoutMs);
  }

  /** Counts what the message really takes, whatever the limits say. */
  resize(bytes: number, isUnread = false): void {
    this.#set(bytes, isUnread);
  }

  /** Like `resize`, for a message that the client must now read, or lose its connection to a waiter. */
  send(bytes: number): void {
    this.#set(bytes, true);
  }

  /** By default, all of it. */
  giveBack(bytes: number = this.#bytes): void {
    this.#set(Math.max(0, this.#bytes - bytes), this.#isUnread);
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

  #poolFor(bytes: number): MemoryPool {
    return (this.#bytes > 0 && this.#pool) || this.#budget.poolFor(this.#socket, bytes);
  }

  async #wait(bytes: number, timeoutMs: number | undefined): Promise<void> {
    const socket = this.#socket;
    const pool = this.#budget.poolFor(socket, bytes);
    let timer: NodeJS.Timeout | undefined;
    const isLate = await new Promise<boolean>((resolve) => {
      if (socket.destroyed) return resolve(false);
      const grant = (): void => {
        this.resize(bytes);
        resolve(false);
      };
      const withdraw = pool.enqueue(socket, { bytes, grant });
      this.#endWait = (isOver) => {
        withdraw();
        resolve(isOver);
      };
      if (timeoutMs !== undefined) timer = setTimeout(this.#endWait, Math.max(1, timeoutMs), true);
    });
    clearTimeout(timer);
    if (this.#isClosed || socket.destroyed)
      throw new CaucusError("aborted", "the client has gone", NOT_APPLIED);
    if (isLate) throw CaucusError.overloaded(pool.refuse(socket, bytes), NOT_APPLIED);
  }

  #set(bytes: number, isUnread: boolean): void {
    const before = this.#bytes;
    if (this.#isClosed || (bytes === before && (bytes === 0 || isUnread === this.#isUnread)))
      return;
    const unread = (isUnread ? bytes : 0) - (this.#isUnread ? before : 0);
    if (before === 0) this.#pool = this.#budget.poolFor(this.#socket, bytes);
    this.#bytes = bytes;
    this.#isUnread = isUnread;
    this.#pool?.add(this.#socket, bytes - before, unread);
  }
}
