import type { OnClose } from "./member-feed.ts";

/** So many agents load the registry from one member at once. Their pages would otherwise delay all renewals. */
export const LOADS_MAX = 64;
/** An agent loses its slot if it asks for no page for this long. It still gets its further pages. */
const IDLE_MS = 3_000;

/** V24: the first loads that are under way, by their connections. The limit on waits of relays bounds the queue. */
export class LoadSlots {
  readonly #loading = new Map<object, NodeJS.Timeout>();
  readonly #waiting = new Set<(isGranted: boolean) => void>();

  /** Resolves with false if no slot is free within the time. */
  take(connection: object, waitMs: number, onClose: OnClose): Promise<boolean> {
    this.release(connection);
    return new Promise((resolve) => {
      const end = (isGranted: boolean): void => {
        clearTimeout(timer);
        this.#waiting.delete(end);
        if (isGranted && !this.#loading.has(connection))
          this.#loading.set(
            connection,
            setTimeout(() => this.release(connection), IDLE_MS).unref(),
          );
        resolve(isGranted);
      };
      const timer = setTimeout(end, waitMs, false).unref();
      onClose(() => end(false));
      this.#waiting.add(end);
      this.#grant();
    });
  }

  keep(connection: object): void {
    this.#loading.get(connection)?.refresh();
  }

  release(connection: object): void {
    clearTimeout(this.#loading.get(connection));
    if (this.#loading.delete(connection)) this.#grant();
  }

  #grant(): void {
    for (const end of this.#waiting) {
      if (this.#loading.size >= LOADS_MAX) return;
      end(true);
    }
  }
}
