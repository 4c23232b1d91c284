import { readConsulHead } from "@caucus/kv";
import type { NodeContext } from "../runtime/node-context.ts";

/** The blocking queries that wait for a change of Consul's sessions. */
export class SessionWaits {
  readonly #parts: Pick<NodeContext, "signal" | "state">;
  /** One for each request that waits, so the limit on connections bounds them. */
  readonly #waiting = new Set<() => void>();
  /** The index at which they all began to wait. */
  #index = 0;

  constructor(parts: Pick<NodeContext, "signal" | "state">) {
    this.#parts = parts;
  }

  async wait(index: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted || this.#parts.signal.aborted) return;
    if (readConsulHead(this.#parts.state).index !== index) return;
    this.#index = index;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        this.#waiting.delete(end);
        signal.removeEventListener("abort", end);
        resolve();
      };
      this.#waiting.add(end);
      signal.addEventListener("abort", end);
    });
  }

  /** Call this whenever the state has changed. */
  changed(): void {
    if (this.#waiting.size === 0 || readConsulHead(this.#parts.state).index === this.#index) return;
    for (const end of this.#waiting) end();
  }
}
