/** Bugs planted in the history of the replicated state, and in what rests on it. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

const WRITTEN: readonly Mutant[] = [
  mutant(
    "stamp of disk space ignores earlier entries",
    kv("core/space/within-space", "copyingBytesMax - spentBytes", "copyingBytesMax"),
  ),
  mutant(
    "deletion without copies does not compact",
    kv("core/space/within-space", "compact(after, after.revision)", "after"),
  ),
  mutant(
    "same key twice in a revision",
    kv(
      "core/keys/key-changes",
      "left.set(old.text, { old, record:",
      "left.set(old.text + left.size, { old, record:",
    ),
  ),
  mutant(
    "revision without a change",
    kv("core/keys/key-changes", "if (!this.#hasChanged)", "if (false)"),
  ),
  mutant(
    "history begins with the build, not with the level",
    kv(
      "core/keys/key-changes",
      "this.#hasHistory = counters.level >= STATE_LEVEL.history;",
      "this.#hasHistory = true;",
    ),
  ),
  mutant(
    "sessions numbered by the build, not by the level",
    kv(
      "core/sessions",
      "...(counters.level < STATE_LEVEL.history ? { revision: session } : { lastSession: session }),",
      "lastSession: session,",
    ),
  ),
];

const READ: readonly Mutant[] = [
  mutant(
    "record read that a revision has just replaced",
    kv(
      "core/history/history",
      "const from = versionKey(key, revision + 1);",
      "const from = versionKey(key, revision);",
    ),
  ),
  mutant(
    "deleted keys missing in lists of the past",
    kv(
      "core/keys/find-keys",
      "? findPast(versions, key, revision) : found;",
      "? (current ? findPast(versions, key, revision) : { key, stored: undefined }) : found;",
    ),
  ),
  mutant(
    "hash depends on what has been swept",
    kv("core/history/history-hash", "|| ended <= oldest)", ")"),
  ),
];

const COMPACTED: readonly Mutant[] = [
  mutant(
    "events of the oldest revision dropped",
    kv("core/history/compaction", "isKept = revision === compactedRevision", "isKept = false"),
  ),
  mutant(
    "deletion at the compaction line dropped",
    kv(
      "core/history/compaction",
      "isKept = revision === compactedRevision",
      "isKept = revision === compactedRevision &&\n" +
        "decodeEvents(row.value).events.every(({ kind }) => kind === 'put')",
    ),
  ),
  mutant(
    "replaced record removed too early",
    kv(
      "core/history/compaction",
      "const to = eventsKey(compactedRevision + 1, 0);",
      "const to = eventsKey(compactedRevision + 2, 0);",
    ),
  ),
  mutant(
    "compaction beyond the policy",
    kv("core/history/retention", "const old = nowMs - RETENTION_AGE_MIN_MS;", "const old = nowMs;"),
  ),
  mutant(
    "compaction taken back by an older one",
    kv("core/history/history-commands", "if (revision <= compactedRevision) {", "if (false) {"),
  ),
];

const SNAPSHOTS: readonly Mutant[] = [
  mutant(
    "replaced records missing in a snapshot",
    node(
      "replica/state-snapshot",
      "return this.#reader.read(chunk);",
      "return this.#reader.read(chunk).filter(({ key }) => key[0] !== 0x76);",
    ),
  ),
  mutant(
    "events missing in a snapshot",
    node(
      "replica/state-snapshot",
      "return this.#reader.read(chunk);",
      "return this.#reader.read(chunk).filter(({ key }) => key[0] !== 0x65);",
    ),
  ),
  mutant(
    "retried write executed twice after a snapshot",
    kv(
      "wire/snapshot-codec",
      "const record = { key: items.bytes(), value: items.bytes() };",
      "const record = { key: items.bytes(), value: items.bytes() };\n" +
        "if (record.key[0] === 0x73) record.value = " +
        "encodeSession({ ...decodeSession(record.value), answers: new Map() });",
    ),
    kv(
      "wire/snapshot-codec",
      'from "@caucus/base";',
      'from "@caucus/base";\nimport { decodeSession, encodeSession } from "./session-codec.ts";',
    ),
  ),
];

const SESSIONS: readonly Mutant[] = [
  mutant(
    "same number with another request answered",
    kv(
      "core/sessions",
      "if (answer.request !== 0 && answer.request !== request) {",
      "if (false) {",
    ),
  ),
];

const TRANSACTIONS: readonly Mutant[] = [
  mutant(
    "condition of a transaction sees what the transaction wrote",
    kv(
      "core/txn/execute-txn",
      "selectKeys(this.#before, condition.keys)",
      "selectKeys(this.#now, condition.keys)",
    ),
  ),
  mutant(
    "read in a transaction misses what the transaction wrote",
    kv("core/txn/execute-txn", "revision === undefined ? this.#now : this.#before", "this.#before"),
  ),
  mutant(
    "refused transaction executed in part",
    kv(
      "core/txn/execute-txn",
      "return { result: run.limits.refusal, counters };",
      "return { result: run.limits.refusal, counters: yield* run.finish(state) };",
    ),
  ),
  mutant(
    "retried transaction answered without its records",
    kv("core/sessions", "if (encoded.length > left && ", "if ("),
  ),
];

const LEASES: readonly Mutant[] = [
  mutant(
    "key outlives its lease",
    kv("core/leases/execute-leases", "changes.deleteStored(key, stored, kind);", ";"),
  ),
  mutant(
    "key stays with the lease that it had before",
    kv("core/leases/attachment-changes", "this.#state.delete(attachmentKey(from, key));", ""),
  ),
];

export const HISTORY_MUTANTS: readonly Mutant[] = [
  ...WRITTEN,
  ...READ,
  ...COMPACTED,
  ...SNAPSHOTS,
  ...SESSIONS,
  ...TRANSACTIONS,
  ...LEASES,
];
