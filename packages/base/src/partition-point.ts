/**
 * Counts by binary search the items for which `isBefore` holds, which must all precede the others.
 * So the result is the position of the first other item.
 */
export function partitionPoint<Item>(
  items: readonly Item[],
  isBefore: (item: Item, at: number) => boolean,
): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(items[middle] as Item, middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
