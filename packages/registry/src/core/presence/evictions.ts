import { deadKeptMs, type RemoveNode, registryCapacity } from "@caucus/kv";
import type { Catalog } from "../catalog.ts";

/** A removal loses the instances that clients registered, so a node always gets this long to speak. */
const RETURN_MS = 30_000;
const REASON = "its node is down, and the registry is nearly full";

/** V25: the down nodes that a nearly full registry removes early, the longest down first. */
export function evictions(
  catalog: Pick<Catalog, "head" | "nodes">,
  stateLevel: number,
  dateMs: number,
  silenceMsOf: (node: string) => number,
): RemoveNode[] {
  const capacity = registryCapacity(stateLevel);
  let { instances, nodes } = catalog.head;
  const keptMs = (hasInstances: boolean): number =>
    Math.min(
      deadKeptMs([nodes, capacity.nodes]),
      deadKeptMs([hasInstances ? instances : 0, capacity.instances]),
    );
  if (keptMs(true) === Number.POSITIVE_INFINITY) return [];
  const down = catalog.nodes().filter(({ state }) => state === "down");
  const commands: RemoveNode[] = [];
  for (const node of down.sort((a, b) => a.downAtMs - b.downAtMs)) {
    if (dateMs - node.downAtMs < Math.max(RETURN_MS, keptMs(node.instances > 0))) continue;
    // The date may have jumped.
    if (silenceMsOf(node.name) < RETURN_MS) continue;
    commands.push({
      kind: "remove-node",
      node: node.name,
      ifVersion: node.version,
      reason: REASON,
    });
    nodes--;
    instances -= node.instances;
  }
  return commands;
}
