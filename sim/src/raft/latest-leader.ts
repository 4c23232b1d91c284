import type { ObservedNode } from "./checkers/raft-checker.ts";

/** The node with the highest term among all that claim to lead. */
export function latestLeader<Node extends ObservedNode>(world: {
  readonly machines: readonly { readonly node: Node | undefined }[];
}): Node | undefined {
  let best: Node | undefined;
  for (const { node } of world.machines) {
    if (node?.status.role !== "leader") continue;
    if (best === undefined || node.status.term > best.status.term) best = node;
  }
  return best;
}
