import { assert } from "./assert.ts";

/** FIFO queue with a hard capacity: `push` returns `false` when full. */
export class BoundedQueue<T> {
  readonly #capacity: number;
  #head: T[] = [];
  #headIndex = 0;
  #tail: T[] = [];

  constructor(capacity: number) {
    assert(
      Number.isSafeInteger(capacity) && capacity > 0,
      `capacity must be a positive integer, not ${capacity}`,
    );
    this.#capacity = capacity;
  }

  get length(): number {
    return this.#head.length - this.#headIndex + this.#tail.length;
  }

  push(item: T): boolean {
    if (this.length >= this.#capacity) return false;
    this.#tail.push(item);
    return true;
  }

  /** The item that `shift` would return. */
  get first(): T | undefined {
    return this.#headIndex < this.#head.length ? this.#head[this.#headIndex] : this.#tail[0];
  }

  /** Removes the items that match, and returns them in order. */
  remove(matches: (item: T) => boolean): T[] {
    const removed: T[] = [];
    for (let count = this.length; count > 0; count--) {
      const item = this.shift() as T;
      (matches(item) ? removed : this.#tail).push(item);
    }
    return removed;
  }

  shift(): T | undefined {
    if (this.#headIndex === this.#head.length) {
      if (this.#tail.length === 0) return undefined;
      // Reusing the whole tail as the new head keeps each operation O(1): no item has to move.
      this.#head = this.#tail;
      this.#headIndex = 0;
      this.#tail = [];
    }
    const item = this.#head[this.#headIndex];
    this.#head[this.#headIndex++] = undefined as T;
    return item;
  }
}
