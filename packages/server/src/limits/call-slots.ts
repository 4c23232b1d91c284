import type { Standing } from "@caucus/node";
import { clientShareOf } from "./client-shares.ts";
import type { Connections } from "./connections.ts";

export interface OpenCall {
  /** The network of its client. */
  readonly client: string;
  readonly standing: Standing;
  /** Ends a call without a credential, because another call needs its slot. */
  destroy(): void;
}

/** Counts calls by client. H36: one client may have only its share of the maximum. */
export class ClientCounts {
  readonly max: number;
  total = 0;
  readonly #ofClient = new Map<string, number>();

  constructor(max: number) {
    this.max = max;
  }

  hasShare(client: string): boolean {
    return (this.#ofClient.get(client) ?? 0) >= clientShareOf(this.max);
  }

  isFull(client: string): boolean {
    return this.total >= this.max || this.hasShare(client);
  }

  add(client: string, change: number): void {
    const own = (this.#ofClient.get(client) ?? 0) + change;
    this.total += change;
    if (own > 0) this.#ofClient.set(client, own);
    else this.#ofClient.delete(client);
  }
}

/**
 * Counts the open calls of multiplexed connections, of which one client may have its share. H104: a
 * stranger takes no slot, but counts among those of its port. A guest has its slot until a user needs it.
 */
export class CallSlots {
  readonly max: number;
  readonly #strangers: Connections["strangers"];
  readonly #counts: ClientCounts;
  /** By client, oldest first. */
  readonly #guests = new Map<string, Set<OpenCall>>();

  constructor(max: number, strangers: Connections["strangers"]) {
    this.max = max;
    this.#strangers = strangers;
    this.#counts = new ClientCounts(max);
  }

  get open(): number {
    return this.#counts.total;
  }

  /** Returns false if there is no slot. Otherwise, call `giveBack` when the call has ended. */
  take(call: OpenCall): boolean {
    const { client, standing } = call;
    if (standing === "stranger") return this.#strangers.enter(call);
    if (this.#counts.isFull(client)) {
      const [guests] = this.#counts.hasShare(client)
        ? [this.#guests.get(client)]
        : this.#guests.values();
      const [oldest] = guests ?? [];
      if (oldest === undefined || standing !== "user") return false;
      this.giveBack(oldest);
      oldest.destroy();
    }
    if (standing === "guest")
      this.#guests.set(client, (this.#guests.get(client) ?? new Set<OpenCall>()).add(call));
    this.#counts.add(client, 1);
    return true;
  }

  giveBack(call: OpenCall): void {
    const { client, standing } = call;
    const guests = this.#guests.get(client);
    if (standing === "stranger") this.#strangers.leave(call);
    else if (standing === "user" || guests?.delete(call) === true) this.#counts.add(client, -1);
    if (guests?.size === 0) this.#guests.delete(client);
  }
}
