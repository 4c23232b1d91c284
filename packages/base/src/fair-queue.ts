import { BoundedQueue } from "./bounded-queue.ts";

/** Whose work an item is. */
export interface WorkOwner {
  /** The IPv4 address or IPv6 network of a client. */
  readonly client: string;
  readonly connection: object;
}

interface Queue<Item> {
  readonly length: number;
  push(item: Item): unknown;
  shift(): Item | undefined;
}

/** Has a queue for each key, and takes one item of each in turn. Its users limit the number of items. */
export class FairQueue<Item> implements Queue<Item> {
  length = 0;
  readonly #keyOf: (item: Item) => unknown;
  readonly #newQueue: () => Queue<Item>;
  readonly #queues = new Map<unknown, Queue<Item>>();
  readonly #keys: Queue<unknown> = inOrder();

  constructor(keyOf: (item: Item) => unknown, newQueue: () => Queue<Item> = inOrder) {
    this.#keyOf = keyOf;
    this.#newQueue = newQueue;
  }

  push(item: Item): void {
    const key = this.#keyOf(item);
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = this.#newQueue();
      this.#queues.set(key, queue);
      this.#keys.push(key);
    }
    queue.push(item);
    this.length++;
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const key = this.#keys.shift();
    const queue = this.#queues.get(key) as Queue<Item>;
    if (queue.length > 1) this.#keys.push(key);
    else this.#queues.delete(key);
    this.length--;
    return queue.shift();
  }
}

function inOrder<Item>(): Queue<Item> {
  return new BoundedQueue(Number.MAX_SAFE_INTEGER);
}
