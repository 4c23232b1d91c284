import { assert } from "./assert.ts";

/** A connection. All that a room needs from it is a way to close it. */
export interface Occupant {
  destroy(): unknown;
}

export interface RoomOptions<T> {
  /** Maximum number of connections. */
  readonly max: number;
  /**
   * How long a connection must be idle, in ms, before a newcomer can replace it. Until then, more
   * data is probably on its way. With 0, any idle connection can be replaced.
   */
  readonly quietMs: number;
  /** Monotonic time. */
  readonly nowMs: () => number;
  /** Whether bytes have arrived that wait for this process. Such a connection is not idle. */
  readonly hasUnread?: (occupant: T) => boolean;
}

export interface RoomCounts {
  /** Currently open. */
  readonly open: number;
  readonly max: number;
  /** Connections cut since the start to make room for others. */
  readonly evicted: number;
  /** Connections turned away since the start because none could be evicted. */
  readonly refused: number;
}

/** The idle connections are linked, so that an exchange allocates nothing. */
interface Place<T> {
  readonly occupant: T;
  /** Number of open exchanges. */
  open: number;
  idleSinceMs: number;
  older: Place<T> | undefined;
  newer: Place<T> | undefined;
}

/**
 * A bounded set of connections of one kind. When it is full, a newcomer replaces the connection
 * that has been idle longest. A connection with an open exchange is not idle.
 */
export class ConnectionRoom<T extends Occupant> {
  readonly #quietMs: number;
  readonly #nowMs: () => number;
  readonly #hasUnread: (occupant: T) => boolean;
  readonly #places: Map<T, Place<T>> = new Map();
  /** The connections that have been idle for the longest and for the shortest time. */
  #oldest: Place<T> | undefined;
  #newest: Place<T> | undefined;
  readonly #preemptible = new Set<T>();
  #max: number;
  #evicted = 0;
  #refused = 0;

  constructor({ hasUnread = () => false, max, nowMs, quietMs }: RoomOptions<T>) {
    assert(Number.isSafeInteger(max) && max > 0, `max must be a positive integer, not ${max}`);
    this.#max = max;
    this.#nowMs = nowMs;
    this.#quietMs = quietMs;
    this.#hasUnread = hasUnread;
  }

  get size(): number {
    return this.#places.size;
  }

  has(occupant: T): boolean {
    return this.#places.has(occupant);
  }

  counts(): RoomCounts {
    return { open: this.size, max: this.#max, evicted: this.#evicted, refused: this.#refused };
  }

  *[Symbol.iterator](): Iterator<T> {
    const all: T[] = [];
    for (let idle = this.#oldest; idle !== undefined; idle = idle.newer) all.push(idle.occupant);
    for (const { occupant, open } of this.#places.values()) if (open > 0) all.push(occupant);
    for (const occupant of all) if (this.#places.has(occupant)) yield occupant;
  }

  /**
   * Returns false if there is no room: the caller must then turn `newcomer` away. With `rivals`,
   * the newcomer must replace a connection that `rivals` matches, even when there is free room.
   */
  enter(newcomer: T, rivals?: (occupant: T) => boolean): boolean {
    const isFull = this.size >= this.#max || rivals !== undefined;
    if (isFull && !this.#evict(rivals)) {
      this.#refused++;
      return false;
    }
    const place = {
      occupant: newcomer,
      open: 0,
      idleSinceMs: 0,
      older: undefined,
      newer: undefined,
    };
    this.leave(newcomer);
    this.#places.set(newcomer, place);
    this.#link(place);
    return true;
  }

  /** Returns false if the connection was not in this room. */
  leave(occupant: T): boolean {
    const place = this.#places.get(occupant);
    if (place?.open === 0) this.#unlink(place);
    this.#preemptible.delete(occupant);
    return this.#places.delete(occupant);
  }

  /** If no connection is idle, a newcomer replaces a preemptible one, although it is busy. */
  setPreemptible(occupant: T, isPreemptible: boolean): void {
    if (isPreemptible && this.has(occupant)) this.#preemptible.add(occupant);
    else this.#preemptible.delete(occupant);
  }

  /** Data arrived on a connection that has no open exchange. */
  heard(occupant: T): void {
    const place = this.#places.get(occupant);
    if (place?.open !== 0) return;
    this.#unlink(place);
    this.#link(place);
  }

  /** An exchange begins. No newcomer can replace the connection until the exchange ends. */
  begin(occupant: T): void {
    const place = this.#places.get(occupant);
    if (place !== undefined && place.open++ === 0) this.#unlink(place);
  }

  /** An exchange ends. */
  end(occupant: T): void {
    const place = this.#places.get(occupant);
    if (place !== undefined && place.open > 0 && --place.open === 0) this.#link(place);
  }

  /** Number of open exchanges; more than one when the peer does not wait for responses. */
  openOn(occupant: T): number {
    return this.#places.get(occupant)?.open ?? 0;
  }

  /**
   * Time since the connection entered, was last heard from, or finished its last exchange. 0 during
   * an exchange or with unread bytes; Infinity if the connection is not in this room.
   */
  silentMs(occupant: T): number {
    const place = this.#places.get(occupant);
    if (place === undefined) return Number.POSITIVE_INFINITY;
    return place.open > 0 || this.#hasUnread(occupant) ? 0 : this.#nowMs() - place.idleSinceMs;
  }

  /**
   * Changes the limit and evicts idle connections until it is met. Active connections stay, even if
   * there are more than `max` of them. A newcomer then gets in only by replacing an idle
   * connection.
   */
  setMax(max: number): void {
    this.#max = max;
    while (this.size > max && this.#evict());
  }

  /**
   * Cuts `count` connections, starting with the one that has been idle longest. Connections with
   * open exchanges come last.
   */
  cut(count: number): void {
    for (const occupant of [...this].slice(0, count)) {
      this.leave(occupant);
      this.#evicted++;
      occupant.destroy();
    }
  }

  /** Evicts the first matching connection that may go; returns false if there is none. */
  #evict(matches: (occupant: T) => boolean = () => true): boolean {
    for (const occupant of this.#evictable()) {
      if (!matches(occupant)) continue;
      this.leave(occupant);
      this.#evicted++;
      occupant.destroy();
      return true;
    }
    return false;
  }

  *#evictable(): Generator<T> {
    for (let idle = this.#oldest; idle !== undefined; idle = idle.newer) {
      if (this.#nowMs() - idle.idleSinceMs < this.#quietMs) break;
      if (!this.#hasUnread(idle.occupant)) yield idle.occupant;
    }
    yield* this.#preemptible;
  }

  #link(place: Place<T>): void {
    place.idleSinceMs = this.#nowMs();
    place.older = this.#newest;
    place.newer = undefined;
    if (this.#newest === undefined) this.#oldest = place;
    else this.#newest.newer = place;
    this.#newest = place;
  }

  #unlink(place: Place<T>): void {
    const { newer, older } = place;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    place.older = undefined;
    place.newer = undefined;
  }
}
