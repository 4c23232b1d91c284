import { ByteBudget } from "@caucus/base";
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

/**
 * Limits the memory that incomplete messages take up. If they exceed the limit, connections with
 * large messages are no longer read, and those whose message has been incomplete for longest are
 * closed. Members are safe, because their messages are complete within moments.
 */
export class ArrivalBudget<Connection extends object> {
  readonly #cut: (connection: Connection) => void;
  readonly #arriving: ByteBudget<Connection>;
  /** How many messages each connection had completed when it was last noted. */
  readonly #finished = new WeakMap<Connection, number>();

  constructor(cut: (connection: Connection) => void, nowMs: () => number) {
    this.#cut = cut;
    this.#arriving = new ByteBudget(nowMs);
  }

  /** Returns false while the connection must not be read. */
  admits(connection: Connection): boolean {
    const arriving = this.#arriving;
    if (arriving.bytesOf(connection) < OWN_BYTES_MAX) return true;
    for (const late of arriving.stalled(PATIENCE_MS)) {
      if (arriving.bytes < ARRIVING_BYTES_MAX) break;
      this.forget(late);
      this.#cut(late);
    }
    return arriving.bytes < ARRIVING_BYTES_MAX;
  }

  /** Call when something has arrived on a connection. */
  note(connection: Connection, { bytes, finished }: ArrivingMessages): void {
    this.#arriving.set(connection, bytes, this.#finished.get(connection) !== finished);
    if (bytes > 0) this.#finished.set(connection, finished);
  }

  /** Call when the connection is closed. */
  forget(connection: Connection): void {
    this.#arriving.set(connection, 0, true);
  }
}
