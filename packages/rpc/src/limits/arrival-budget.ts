import { ByteBudget, MEMORY } from "@caucus/base";

/** While others wait for memory, a connection is cut if it completes no message for this long, in ms. */
export const STALL_MS = 1_000;

/** A connection on which messages arrive. */
export interface Sender {
  /** It may have this many incomplete bytes even if the limit is reached. */
  readonly ownBytes: number;
  /** Called once the memory for which it has waited is free. It must ask again. */
  retry(): void;
  cut(): void;
}

/** T26: limits the memory of incomplete messages. Each is counted in full from its length prefix on. */
export class ArrivalBudget {
  readonly #arriving: ByteBudget<Sender>;
  /** The size of the message for which each connection waits. */
  readonly #waiting: Map<Sender, number> = new Map();
  #stallTimer: NodeJS.Timeout | undefined;
  #isServeQueued: boolean = false;

  constructor(nowMs: () => number) {
    this.#arriving = new ByteBudget(nowMs);
  }

  /** After false, the sender is told when to `retry`. */
  reserve(sender: Sender, bytes: number): boolean {
    if (this.#fits(sender, bytes)) {
      this.#arriving.set(sender, this.#arriving.bytesOf(sender) + bytes, false);
      return true;
    }
    this.#waiting.set(sender, bytes);
    this.#serveSoon();
    return false;
  }

  release(sender: Sender, bytes: number): void {
    this.#arriving.set(sender, Math.max(0, this.#arriving.bytesOf(sender) - bytes), true);
    this.#serveSoon();
  }

  /** Call when the connection is closed. */
  forget(sender: Sender): void {
    this.#waiting.delete(sender);
    this.release(sender, this.#arriving.bytesOf(sender));
  }

  #fits(sender: Sender, bytes: number): boolean {
    if (this.#arriving.bytesOf(sender) + bytes <= sender.ownBytes) return true;
    return this.#arriving.bytes + Math.min(bytes, MEMORY.arriving) <= MEMORY.arriving;
  }

  #serveSoon(): void {
    if (this.#isServeQueued || this.#waiting.size === 0) return;
    this.#isServeQueued = true;
    setImmediate(() => {
      this.#isServeQueued = false;
      this.#serve();
    });
  }

  /** The smallest go first, because a length prefix costs a stranger only five bytes. */
  #serve(): void {
    for (const [sender, bytes] of [...this.#waiting].sort(([, a], [, b]) => a - b)) {
      if (!this.#waiting.has(sender)) continue;
      if (!this.#makeRoom(sender, bytes)) break;
      if (this.#waiting.delete(sender)) sender.retry();
    }
    if (this.#waiting.size === 0) return;
    this.#stallTimer ??= setTimeout(() => {
      this.#stallTimer = undefined;
      this.#serveSoon();
    }, STALL_MS).unref();
  }

  #makeRoom(sender: Sender, bytes: number): boolean {
    for (const late of this.#arriving.stalled(STALL_MS)) {
      if (this.#fits(sender, bytes)) break;
      if (this.#arriving.bytesOf(late) <= late.ownBytes) continue;
      this.forget(late);
      late.cut();
    }
    return this.#fits(sender, bytes);
  }
}
