/** Bugs planted in the algorithms that take over beyond a threshold. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

/** K137. */
const PAST_LISTS: readonly Mutant[] = [
  mutant(
    "recent list undoes only the last change",
    kv("core/keys/recent-keys", " && !changes.has(name)", ""),
  ),
  mutant(
    "recent list lacks deleted keys at its end",
    kv("core/keys/recent-keys", "changes.slice(at)", "[]"),
  ),
  mutant(
    "old list has a version that had just ended",
    kv("core/keys/find-keys", "versionKey(key, revision + 1)", "versionKey(key, revision)"),
  ),
];

/** K138, N363. */
const INDEXES: readonly Mutant[] = [
  mutant("narrow range jumps over a deletion", kv("core/history/next-change", "note(ended);", "")),
  mutant(
    "event index skips the rest of a segment",
    kv("core/history/event-index", "next: place }", "next: segment.to }"),
  ),
  mutant(
    "event index repeats the start of a segment",
    kv("core/history/event-index", "comparePlaces(place, from) < 0 || ", ""),
  ),
  mutant(
    "counted segments miss deletions",
    node("pages/segments", "segment.count += growth;", "segment.count += Math.max(0, growth);"),
  ),
];

/** K139. */
const HISTORY_AHEAD: readonly Mutant[] = [
  mutant(
    "history ahead lacks its last piece",
    kv("core/history/history-ahead", "piece.length > 0", "false"),
  ),
  mutant(
    "history ahead is taken for complete once begun",
    kv(
      "core/history/history-ahead",
      "let piece: StateChange[] = [];",
      "if (store.get(from)) return; let piece = [];",
    ),
  ),
  mutant(
    "history ahead counts as a durable entry",
    node("replica/kv-state-machine", "this.#writes++;", ""),
  ),
  mutant(
    "history ahead is read as events",
    kv(
      "core/history/history",
      "const last = readCounters(reader).revision;",
      "const last = readCounters(reader).revision + 1;",
    ),
  ),
  mutant(
    "history ahead copies a record that the batch replaced",
    kv("core/pending-state", " && this.#isUnchanged(key)", ""),
  ),
  mutant(
    "history ahead is hashed",
    kv("core/history/history-hash", "past.revision <= now", "true"),
  ),
  mutant(
    "history ahead is backed up",
    kv("core/backup/backup-pages", "historyRevision(row.key) <= revision", "true"),
  ),
];

/** K150, K151. */
const DISK_SPACE: readonly Mutant[] = [
  mutant(
    "stamp refuses a deletion of eight keys",
    kv("core/space/space-meter", "this.keys <= UNMETERED_KEYS", "this.keys < UNMETERED_KEYS"),
  ),
  mutant(
    "stamp refuses a member's own deletion",
    kv("core/space/within-space", "isInevitable ? Infinity : allowedBytes", "allowedBytes"),
  ),
  mutant(
    "stamp does not limit a compacting deletion",
    kv("core/space/within-space", "(bytesMax - spentBytes, false)", "(Infinity, false)"),
  ),
  mutant(
    "stamp does not limit the end of a lease",
    kv("core/space/bulk-deletions", 'case "end-lease":', ""),
  ),
];

export const THRESHOLD_MUTANTS: readonly Mutant[] = [
  ...PAST_LISTS,
  ...INDEXES,
  ...HISTORY_AHEAD,
  ...DISK_SPACE,
];
