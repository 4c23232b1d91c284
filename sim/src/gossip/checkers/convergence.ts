import { difference } from "../known-state.ts";
import { nameOf, type ObservedProcess } from "./gossip-checker.ts";

/**
 * Describes what still keeps the running nodes from agreeing; undefined once they agree. Each node
 * must count exactly the running nodes as live, hold the same keys and max version for each of them
 * as that node itself (G11), and have forgotten all other nodes (G5). Copies of an id that `mayDiffer` are not compared.
 */
export function unrest(
  processes: readonly ObservedProcess[],
  mayDiffer: (id: string) => boolean = () => false,
): string | undefined {
  const ids = new Set(processes.map(({ idKey }) => idKey));
  for (const process of processes) {
    const who = `node ${process.label}`;
    for (const id of ids) {
      if (!process.live.has(id)) return `${who} does not count ${nameOf(id)} as live`;
    }
    for (const owner of processes) {
      const copy = process.views.get(owner.idKey);
      const original = owner.views.get(owner.idKey);
      if (copy === undefined || original === undefined) {
        return `${who} does not know ${nameOf(owner.idKey)}`;
      }
      const different = mayDiffer(owner.idKey) ? undefined : difference(copy, original);
      if (different !== undefined) return `${who} differs on ${nameOf(owner.idKey)}: ${different}`;
    }
    for (const id of process.views.keys()) {
      if (!ids.has(id)) return `${who} still knows ${nameOf(id)}, which is gone`;
    }
  }
  return undefined;
}
