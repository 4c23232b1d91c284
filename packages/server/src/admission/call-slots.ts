import type { Standing } from "@caucus/node/internal";
import { clientShareOf } from "./client-shares.ts";
import type { Connections } from "./connections.ts";

export interface OpenCall {
  /** The network of its client. */
  readonly client: string;
  readonly standing: Standing;
  /** Ends a call without a credential, because another call needs its slot. */
  destroy(): void;
}

/**
 * Counts the open calls of multiplexed connections, of which one client may have its share. H104: a
 * stranger takes no slot, but counts among those of its port. A guest has its slot until a user needs it.
 */
export class CallSlots {
  readonly max: number;
  open = 0;
  readonly #strangers: Connections["strangers"];
  readonly #ofClient = new Map<string, number>();
  /** By client, oldest first. */
  readonly #guests = new Map<string, Set<OpenCall>>();

  constructor(max: number, strangers: Connections["strangers"]) {
    this.max = max;
    this.#strangers = strangers;
  }

  /** Returns false if there is no slot. Otherwise, call `giveBack` when the call has ended. */
  take(call: OpenCall): boolean {
    const { client, standing } = call;
    if (standing === "stranger") return this.#strangers.enter(call);
    const hasShare = (this.#ofClient.get(client) ?? 0) >= clientShareOf(this.max);
    if (hasShare || this.open >= this.max) {
      const [guests] = hasShare ? [this.#guests.get(client)] : this.#guests.values();
      const [oldest] = guests ?? [];
      if (oldest === undefined || standing !== "user") return false;
      this.giveBack(oldest);
      oldest.destroy();
    }
    if (standing === "guest")
      this.#guests.set(client, (this.#guests.get(client) ?? new Set<OpenCall>()).add(call));
    this.#count(client, 1);
    return true;
  }

  giveBack(call: OpenCall): void {
    const { client, standing } = call;
    const guests = this.#guests.get(client);
    if (standing === "stranger") this.#strangers.leave(call);
    else if (standing === "user" || guests?.delete(call) === true) this.#count(client, -1);
    if (guests?.size === 0) this.#guests.delete(client);
  }

  #count(client: string, change: number): void {
    const own = (this.#ofClient.get(client) ?? 0) + change;
    this.open += change;
    if (own > 0) this.#ofClient.set(client, own);
    else this.#ofClient.delete(client);
  }
}
