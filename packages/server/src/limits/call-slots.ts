import type { Standing } from "@caucus/node";
import { CallPlaces, type CountedCall } from "./call-places.ts";
import type { Connections } from "./connections.ts";

export interface OpenCall extends CountedCall {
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
  readonly #strangers: Connections["strangers"];
  readonly #counts: CallPlaces;
  /** By client, oldest first. */
  readonly #guests = new Map<string, Set<OpenCall>>();

  constructor(max: number, strangers: Connections["strangers"]) {
    this.max = max;
    this.#strangers = strangers;
    this.#counts = new CallPlaces(max);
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
      if (standing !== "user") return false;
      if (oldest !== undefined) {
        this.giveBack(oldest);
        oldest.destroy();
      } else if (!this.#counts.hasRoom(call)) return false;
    }
    if (standing === "guest")
      this.#guests.set(client, (this.#guests.get(client) ?? new Set<OpenCall>()).add(call));
    this.#counts.add(call);
    return true;
  }

  giveBack(call: OpenCall): void {
    const { client, standing } = call;
    const guests = this.#guests.get(client);
    if (standing === "stranger") this.#strangers.leave(call);
    else if (standing === "user" || guests?.delete(call) === true) this.#counts.remove(call);
    if (guests?.size === 0) this.#guests.delete(client);
  }
}
