import { clientShareOf } from "./client-shares.ts";

/** A connection may hold this part of what is free of the reserve, and always one place. */
const RESERVE_PART = 1 / 64;

export interface CountedCall {
  /** The network of its client. */
  readonly client: string;
  /** Undefined for a call that may not use the reserve. */
  readonly connection?: object | undefined;
}

/** H36: counts places, of which one client may have only its share. */
class Places {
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
    this.total += change;
    addTo(this.#ofClient, client, change);
  }
}

/**
 * Counts the calls of multiplexed connections. H262: a few connections can take all places, so there is a
 * reserve of a quarter more, of which each connection gets only a little.
 */
export class CallPlaces {
  readonly max: number;
  readonly #places: Places;
  readonly #reserve: Places;
  readonly #inReserve = new Set<CountedCall>();
  readonly #ofConnection = new Map<object | undefined, number>();

  constructor(max: number) {
    this.max = max;
    this.#places = new Places(max);
    this.#reserve = new Places(Math.floor(max / 4));
  }

  get total(): number {
    return this.#places.total + this.#reserve.total;
  }

  /** This and `isFull` leave out the reserve. */
  hasShare(client: string): boolean {
    return this.#places.hasShare(client);
  }

  isFull(client: string): boolean {
    return this.#places.isFull(client);
  }

  hasRoom({ client, connection }: CountedCall): boolean {
    if (!this.isFull(client)) return true;
    if (connection === undefined || this.#reserve.isFull(client)) return false;
    const free = this.#reserve.max - this.#reserve.total;
    return (this.#ofConnection.get(connection) ?? 0) < RESERVE_PART * free;
  }

  add(call: CountedCall): void {
    if (this.isFull(call.client)) {
      this.#inReserve.add(call);
      this.#addToReserve(call, 1);
    } else this.#places.add(call.client, 1);
  }

  remove(call: CountedCall): void {
    if (this.#inReserve.size > 0 && this.#inReserve.delete(call)) this.#addToReserve(call, -1);
    else this.#places.add(call.client, -1);
  }

  #addToReserve({ client, connection }: CountedCall, change: number): void {
    this.#reserve.add(client, change);
    addTo(this.#ofConnection, connection, change);
  }
}

function addTo<Key>(counts: Map<Key, number>, key: Key, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count > 0) counts.set(key, count);
  else counts.delete(key);
}
