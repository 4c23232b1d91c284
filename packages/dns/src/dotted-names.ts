/**
 * Tags, services and nodes may have dots in their names. A resolver that asks label by label stops at
 * a name that does not exist, so the names on the way must be known.
 */

/** `b.c` and `c` for `a.b.c`. */
export function parentsOf(name: string): string[] {
  return [...name.matchAll(/\./g)].map(({ index }) => name.slice(index + 1));
}

const children = new WeakMap<readonly unknown[], ReadonlyMap<string, readonly unknown[]>>();

/** The items whose names lie below `parent`. The table is made once for each list of items. */
export function below<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
  parent: string,
): readonly Item[] {
  let table = children.get(items) as Map<string, Item[]> | undefined;
  if (table === undefined) {
    table = new Map();
    children.set(items, table);
    for (const item of items) {
      for (const each of parentsOf(nameOf(item))) {
        if (table.get(each)?.push(item) === undefined) table.set(each, [item]);
      }
    }
  }
  return table.get(parent) ?? [];
}
