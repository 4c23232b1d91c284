/** An item is in one heap at most, and knows its place there. */
export interface Heaped {
  heapPlace: number;
}

/** A set that knows its first item. What `isBefore` says of an item must not change while it is here. */
export class Heap<Item extends Heaped> {
  readonly #isBefore: (left: Item, right: Item) => boolean;
  readonly #items: Item[] = [];

  constructor(isBefore: (left: Item, right: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  get size(): number {
    return this.#items.length;
  }

  filter(isMeant: (item: Item) => boolean): Item[] {
    return this.#items.filter(isMeant);
  }

  add(item: Item): void {
    item.heapPlace = this.#items.push(item) - 1;
    this.#sift(item);
  }

  delete(item: Item): void {
    if (this.#items[item.heapPlace] !== item) return;
    const last = this.#items.at(-1) as Item;
    this.#swap(item, last);
    this.#items.pop();
    if (last !== item) this.#sift(last);
  }

  #sift(item: Item): void {
    const items = this.#items;
    for (;;) {
      const at = item.heapPlace;
      const parent = at > 0 ? items[(at - 1) >> 1] : undefined;
      const left = items[2 * at + 1];
      const right = items[2 * at + 2];
      const child = left && right && this.#isBefore(right, left) ? right : left;
      if (parent && this.#isBefore(item, parent)) this.#swap(item, parent);
      else if (child && this.#isBefore(child, item)) this.#swap(item, child);
      else return;
    }
  }

  #swap(one: Item, other: Item): void {
    const at = one.heapPlace;
    one.heapPlace = other.heapPlace;
    other.heapPlace = at;
    this.#items[one.heapPlace] = one;
    this.#items[at] = other;
  }
}
