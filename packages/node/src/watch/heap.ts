interface Slot<Item> {
  readonly item: Item;
  at: number;
}

/** A set that knows its first item. What `isBefore` says of an item must not change while it is here. */
export class Heap<Item> {
  readonly #isBefore: (left: Item, right: Item) => boolean;
  readonly #slots: Slot<Item>[] = [];
  readonly #slotOf = new Map<Item, Slot<Item>>();

  constructor(isBefore: (left: Item, right: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): Item | undefined {
    return this.#slots[0]?.item;
  }

  get size(): number {
    return this.#slots.length;
  }

  filter(isMeant: (item: Item) => boolean): Item[] {
    return [...this.#slotOf.keys()].filter(isMeant);
  }

  /** The item must not be here yet. */
  add(item: Item): void {
    const slot = { item, at: this.#slots.length };
    this.#slotOf.set(item, slot);
    this.#slots.push(slot);
    this.#sift(slot);
  }

  delete(item: Item): void {
    const slot = this.#slotOf.get(item);
    if (slot === undefined) return;
    const last = this.#slots.at(-1) as Slot<Item>;
    this.#swap(slot, last);
    this.#slots.pop();
    this.#slotOf.delete(item);
    if (last !== slot) this.#sift(last);
  }

  #sift(slot: Slot<Item>): void {
    for (;;) {
      const parent = slot.at > 0 ? this.#slots[(slot.at - 1) >> 1] : undefined;
      const [left, right] = [this.#slots[2 * slot.at + 1], this.#slots[2 * slot.at + 2]];
      const child = left && right && this.#isBefore(right.item, left.item) ? right : left;
      if (parent && this.#isBefore(slot.item, parent.item)) this.#swap(slot, parent);
      else if (child && this.#isBefore(child.item, slot.item)) this.#swap(slot, child);
      else return;
    }
  }

  #swap(one: Slot<Item>, other: Slot<Item>): void {
    [one.at, other.at] = [other.at, one.at];
    this.#slots[one.at] = one;
    this.#slots[other.at] = other;
  }
}
