import { latin1 } from "@caucus/base";
import { compareBytes, isInside, type KeyRange, prefixEnd } from "@caucus/kv";

/**
 * Finds the items whose range contains a key. A range is filed under a prefix that all of its keys
 * share, so a key takes one look for each distinct length of prefix, whatever the number of ranges.
 */
export class RangeIndex<Item> {
  /** By the length of the prefix, and then by the prefix. */
  readonly #tables = new Map<number, Map<string, Map<Item, KeyRange>>>();

  add(range: KeyRange, item: Item): void {
    const [length, prefix] = shelfOf(range);
    const table = this.#tables.get(length) ?? new Map<string, Map<Item, KeyRange>>();
    this.#tables.set(length, table);
    table.set(prefix, (table.get(prefix) ?? new Map<Item, KeyRange>()).set(item, range));
  }

  /** `range` must be the one with which the item was added. */
  remove(range: KeyRange, item: Item): void {
    const [length, prefix] = shelfOf(range);
    const table = this.#tables.get(length);
    const items = table?.get(prefix);
    items?.delete(item);
    if (items?.size === 0) table?.delete(prefix);
    if (table?.size === 0) this.#tables.delete(length);
  }

  find(key: Uint8Array): readonly Item[] {
    const text = latin1(key);
    const found: Item[] = [];
    for (const [length, table] of this.#tables) {
      const items = table.get(text.slice(0, length));
      if (items === undefined) continue;
      for (const [item, range] of items) if (isInside(range, key)) found.push(item);
    }
    return found;
  }
}

/** Single keys share one table, which is asked for the whole key. */
function shelfOf({ from, to }: KeyRange): [length: number, prefix: string] {
  if (to === undefined) return [0, ""];
  let length = 0;
  while (length < from.length && from[length] === to[length]) length++;
  const text = latin1(from);
  if (length === from.length && to.length === length + 1 && to[length] === 0)
    return [Number.POSITIVE_INFINITY, text];
  const end = prefixEnd(from);
  if (end !== undefined && compareBytes(to, end) === 0) length = from.length;
  return [length, text.slice(0, length)];
}
