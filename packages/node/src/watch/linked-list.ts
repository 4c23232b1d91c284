/** An item is in one list at most, and carries its own links. */
export interface Linked<Item extends Linked<Item>> {
  list: LinkedList<Item> | undefined;
  earlier: Item | undefined;
  later: Item | undefined;
}

/**
 * A queue from which any item can leave. It allocates nothing, whereas a `Set` whose items come and go keeps making
 * new tables, and makes them in the old generation once it has lived long.
 */
export class LinkedList<Item extends Linked<Item>> {
  #first: Item | undefined;
  #last: Item | undefined;
  #size = 0;

  get first(): Item | undefined {
    return this.#first;
  }

  get size(): number {
    return this.#size;
  }

  /** Moves the item from wherever it is to the end. */
  add(item: Item): void {
    item.list?.delete(item);
    item.list = this;
    item.earlier = this.#last;
    if (this.#last === undefined) this.#first = item;
    else this.#last.later = item;
    this.#last = item;
    this.#size++;
  }

  delete(item: Item): void {
    if (item.list !== this) return;
    const { earlier, later } = item;
    if (earlier === undefined) this.#first = later;
    else earlier.later = later;
    if (later === undefined) this.#last = earlier;
    else later.earlier = earlier;
    item.list = item.earlier = item.later = undefined;
    this.#size--;
  }

  some(isMeant: (item: Item) => boolean): boolean {
    for (let item = this.#first; item !== undefined; item = item.later)
      if (isMeant(item)) return true;
    return false;
  }
}
