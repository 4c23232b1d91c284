/** An operator holds the state level, so that the cluster can return to its previous version. */
import { readStateLevel } from "@caucus/kv";
import type { NodeContext } from "../../runtime/node-context.ts";

type HeldNode = Pick<NodeContext, "heldLevel" | "self" | "state" | "stateLevel">;

/** N260: the level that a node tells founders and its cluster. A hold can't undo a rise. */
export function reportedLevel({ heldLevel, state, stateLevel }: HeldNode): number {
  if (heldLevel === undefined) return stateLevel;
  return Math.min(stateLevel, Math.max(heldLevel, readStateLevel(state)));
}

/** Undefined unless the node is held below the level that it knows. */
export function holdWarning({ heldLevel, self, state, stateLevel }: HeldNode): string | undefined {
  if (heldLevel === undefined || heldLevel >= stateLevel) return undefined;
  const option = `--hold-state-level ${heldLevel} of node ${self.label}`;
  const level = readStateLevel(state);
  return level > heldLevel
    ? `${option} came too late, because the cluster is at level ${level}; remove it, since only a backup leads back`
    : `${option} keeps the features of level ${stateLevel} off; once you need no way back, restart the members without it`;
}
