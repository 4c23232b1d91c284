import type { Member } from "@caucus/raft";

/** Where writes must currently be sent. */
export type Route =
  | { readonly kind: "self" }
  | { readonly kind: "other"; readonly leader: Member }
  | { readonly kind: "none" };

/** Limit on requests waiting for a leader; further ones are refused as overloaded. */
export const WAITING_MAX = 4096;

const NO_ROUTE: Route = { kind: "none" };

/**
 * Tracks which node leads, and wakes requests that are waiting for a leader. Only `changed` asks
 * Raft, so looking up the route for a write costs nothing.
 */
export class LeaderRouting {
  readonly #find: () => Route;
  readonly #waiting = new Set<() => void>();
  #route: Route = NO_ROUTE;

  constructor(find: () => Route) {
    this.#find = find;
  }

  get route(): Route {
    return this.#route;
  }

  /** Call when role, leader, term or configuration may have changed. */
  changed(): void {
    this.#route = this.#find();
    if (this.#route.kind !== "none") this.wake();
  }

  /** Wakes all waiting requests, because there is a leader or the node is stopping. */
  wake(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  /** Calls `woken` once, at the next wake-up. Returns false if too many requests are waiting. */
  wait(woken: () => void): boolean {
    if (this.#waiting.size >= WAITING_MAX) return false;
    this.#waiting.add(woken);
    return true;
  }

  cancel(woken: () => void): void {
    this.#waiting.delete(woken);
  }
}
