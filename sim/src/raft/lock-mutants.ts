/** Bugs planted in locks and fencing. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");

const HOLDS = "const isFirst = readPlace(reader, lock, first)?.token === token;";

export const LOCK_MUTANTS: readonly Mutant[] = [
  mutant(
    // No node can have seen more when it proposes a write than the state before its batch.
    "lock: token compared at the edge only, with the state before the entries in flight",
    kv("core/pending-state", "this.#base = base;", "this.#base = this.before = base;"),
    kv("core/commands", "holdsLock(state, command)", "holdsLock(state.before, command)"),
  ),
  mutant(
    "lock: token of a released lock accepted",
    kv(
      "core/locks/lock-queue",
      HOLDS,
      `if (readQueue(reader, lock).length === 0) return true; ${HOLDS}`,
    ),
  ),
  mutant(
    "lock: token of a waiter accepted",
    kv("core/locks/lock-queue", "lock, first)?.token === token", "lock, first)?.token <= token"),
  ),
  mutant("lock: holder withdrawn", kv("core/locks/lock-commands", " && !place.isConfirmed", "")),
  mutant(
    "lock: place lost by asking again",
    kv("core/locks/lock-commands", "if (place !== undefined) {", "if (false) {"),
  ),
];
