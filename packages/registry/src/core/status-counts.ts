import type { CheckStatus } from "@caucus/kv";
import type { Catalog } from "./catalog.ts";
import { entryOf, isHidden } from "./service-view.ts";

type Counts = Readonly<Record<CheckStatus, number>>;

const counted = new WeakMap<Catalog["head"], Counts>();

/** Of all entries. It sorts no instances and builds no views, so it is quick even after a reload. */
export function countStatuses(catalog: Catalog): Counts {
  const known = counted.get(catalog.head);
  if (known !== undefined) return known;
  const counts = { passing: 0, warning: 0, critical: 0 };
  for (const node of catalog.nodes()) {
    for (const instance of catalog.instancesOf(node.name)) {
      if (!isHidden(node, instance)) counts[entryOf(node, instance).status]++;
    }
  }
  counted.set(catalog.head, counts);
  return counts;
}
