import { Semaphore } from "@caucus/base";
import type { OnClose } from "./member-feed.ts";

/** So many agents load the registry from one member at once. Their pages would otherwise delay all renewals. */
export const LOADS_MAX = 64;
/** An agent loses its slot if it asks for no page for this long. It still gets its further pages. */
const IDLE_MS = 3_000;

/** V24: the first loads that are under way, by their connections. The limit on waits of relays bounds the queue. */
export class LoadSlots {
  readonly #slots = new Semaphore<object>(LOADS_MAX);
  readonly #idleTimers = new Map<object, NodeJS.Timeout>();

  /** Resolves with false if no slot is free within the time. */
  take(connection: object, waitMs: number, onClose: OnClose): Promise<boolean> {
    this.release(connection);
    return new Promise((resolve) => {
      const giveUp = (): void => {
        if (!this.#idleTimers.has(connection)) this.#slots.release(connection);
        resolve(false);
      };
      const grant = (): void => {
        clearTimeout(timer);
        this.#idleTimers.set(
          connection,
          setTimeout(() => this.release(connection), IDLE_MS).unref(),
        );
        resolve(true);
      };
      const timer = setTimeout(giveUp, waitMs).unref();
      if (this.#slots.acquire(connection, grant)) grant();
      else onClose(giveUp);
    });
  }

  keep(connection: object): void {
    this.#idleTimers.get(connection)?.refresh();
  }

  release(connection: object): void {
    clearTimeout(this.#idleTimers.get(connection));
    this.#idleTimers.delete(connection);
    this.#slots.release(connection);
  }
}
