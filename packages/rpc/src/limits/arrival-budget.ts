import type { ArrivingMessages } from "./arriving-messages.ts";

/**
 * Limit on bytes of incomplete messages, for all connections together. It leaves room for several
 * members to send their largest message at once.
 */
export const ARRIVING_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * Each connection may have this many incomplete bytes even if the limit above is reached. That is
 * enough for a normal request, or for a part of a snapshot.
 */
export const OWN_BYTES_MAX: number = 256 * 1024;

/**
 * When the limit is reached, connections whose message has been incomplete for longer
 * than this, in ms, are closed.
 */
export const PATIENCE_MS = 1_000;

interface Arriving {
  readonly bytes: number;
  readonly finished: number;
  /**
   * When the current message began or, if later, when another message on this
   * connection was completed.
   */
  readonly sinceMs: number;
}

/**
 * Limits the memory that incomplete messages take up. If they exceed the limit, connections with
 * large messages are no longer read, and those whose message has been incomplete for longest are
 * closed. Members are safe, because their messages are complete within moments.
 */
export class ArrivalBudget<Connection extends object> {
  readonly #cut: (connection: Connection) => void;
  readonly #nowMs: () => number;
  /** Ordered by `sinceMs`. */
  readonly #arriving: Map<Connection, Arriving> = new Map();
  #bytes = 0;

  constructor(cut: (connection: Connection) => void, nowMs: () => number) {
    this.#cut = cut;
    this.#nowMs = nowMs;
  }

  /** Returns false while the connection must not be read. */
  admits(connection: Connection): boolean {
    const own = this.#arriving.get(connection)?.bytes ?? 0;
    if (own < OWN_BYTES_MAX || this.#bytes < ARRIVING_BYTES_MAX) return true;
    this.#cutOldest();
    return this.#bytes < ARRIVING_BYTES_MAX;
  }

  /** Call when something has arrived on a connection. */
  note(connection: Connection, { bytes, finished }: ArrivingMessages): void {
    const before = this.#arriving.get(connection);
    if (bytes === 0 && before === undefined) return;
    const isSame = bytes > 0 && before?.finished === finished;
    if (!isSame) this.#arriving.delete(connection);
    const sinceMs = isSame ? before.sinceMs : this.#nowMs();
    if (bytes > 0) this.#arriving.set(connection, { bytes, finished, sinceMs });
    this.#bytes += bytes - (before?.bytes ?? 0);
  }

  /** Call when the connection is closed. */
  forget(connection: Connection): void {
    this.#bytes -= this.#arriving.get(connection)?.bytes ?? 0;
    this.#arriving.delete(connection);
  }

  #cutOldest(): void {
    const lateMs = this.#nowMs() - PATIENCE_MS;
    for (const [connection, { sinceMs }] of this.#arriving) {
      if (this.#bytes < ARRIVING_BYTES_MAX || sinceMs > lateMs) return;
      this.forget(connection);
      this.#cut(connection);
    }
  }
}
