/** Bugs planted in what a node tells watches about itself. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const node = patchesOf("node");

export const WATCH_MUTANTS: readonly Mutant[] = [
  mutant(
    "node that has lost its cluster goes on giving marks",
    node("assembly/node-watches", "? undefined : obstacle);", "? undefined : undefined);"),
  ),
  mutant(
    "watches do not learn that their node has lost its cluster",
    node("watch/watch-hub", 'watch.tell({ kind: "waiting", reason }, nowMs);', ";"),
  ),
];
