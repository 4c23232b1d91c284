/** Bugs planted in deletions in slices. Most take the latest revision to be complete. */
import { type Mutant, mutant, patchesOf } from "../../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

const GUARD = "core/deletions/deletion-guard";
const SLICE = "core/deletions/sliced-deletion";

/** K190, K192. */
const SLICES: readonly Mutant[] = [
  mutant(
    "slices: the count is that of the last one",
    kv(SLICE, "deletion.keys + rows.length", "rows.length"),
  ),
  mutant(
    "slices: events have the time of their slice",
    kv(SLICE, "revision - 1, elapsedMs, dateMs", "revision - 1"),
  ),
  mutant(
    "slices: leases that end are still counted",
    kv(SLICE, "history.bytes }, leases }", "history.bytes } }"),
  ),
  mutant(
    "slices: a session never gets the count",
    kv(SLICE, "replaceAnswer(state, session, sequence, result);", ""),
  ),
  mutant("slices: a session stores a deferral", kv("core/apply", " && !isOpen", "")),
  mutant(
    "slices: history is written ahead of a visible revision",
    kv("core/keys/key-changes", "this.#isSlice = firstPart > 0;", "this.#isSlice = false;"),
  ),
];

/** K191, K193 to K195. */
const DEFERRALS: readonly Mutant[] = [
  mutant("slices: a command gets a deleted key", kv(GUARD, "checkKeyRow(deletion, key);", "")),
  mutant("slices: a command scans deleted keys", kv(GUARD, "rows !== undefined", "false")),
  mutant("slices: every key waits", kv(GUARD, " && isInside(deletion.rest, userKey(key))", "")),
  mutant(
    "slices: a lease outlives its deleted key",
    kv(GUARD, "decodeLease(value).isDisposable === true", "false"),
  ),
  mutant(
    "slices: a checkpoint revives a lease",
    kv("core/leases/execute-leases", " || hasEndedWithKey(state, lease, record)", ""),
  ),
  mutant(
    "slices: a deleted holder writes",
    kv("core/locks/lock-queue", "isBeingDeleted(reader, claimKey(lock, first))", "false"),
  ),
  mutant(
    "slices: a claim waits behind a deleted one",
    kv("core/locks/lock-commands", "counters.deletion !== undefined", "false"),
  ),
  mutant("slices: a quota counts deleted keys", kv(GUARD, 'result.reason !== "quota"', "true")),
  mutant("slices: short disks need no count", kv(SLICE, "if (mustCount)", "if (false)")),
  mutant("slices: a count is not spent", kv(SLICE, "reservedBytes > 0", "false")),
  mutant(
    "slices: a count that does not fit is ignored",
    kv("core/deletions/slicing", "SPACE_MARGIN * countedBytes > leftBytes", "false"),
  ),
];

/** K70, K126, K138, N355. */
const READERS: readonly Mutant[] = [
  mutant(
    "slices: half a revision is hashed",
    kv("core/history/history-hash", "latest > current", "false"),
  ),
  mutant(
    "slices: counted segments miss later ones",
    node("pages/key-pages", "deletion.revision !== this.#deletion", "false"),
  ),
  mutant(
    "slices: a count trusts incomplete events",
    kv("core/keys/key-counts", "deletion !== undefined && isWithinReach(deletion, range)", "false"),
  ),
  mutant(
    "slices: the event index spans those to come",
    kv(
      "core/history/event-index",
      "const gap = openDeletion(this.#state);",
      "const gap = undefined;",
    ),
  ),
  mutant(
    "slices: the empty first part counts as the revision",
    kv("core/history/history", "part.events.length === 0", "false"),
  ),
  mutant(
    "slices: a watch at the tip does not wait",
    node("watch/tail-reader", "part.revision === deletion?.revision", "false"),
  ),
  mutant(
    "slices: a watch that catches up does not wait",
    node("watch/watch-hub", "barrier !== undefined && next.revision <= barrier", "false"),
  ),
];

export const SLICE_MUTANTS: readonly Mutant[] = [...SLICES, ...DEFERRALS, ...READERS];
