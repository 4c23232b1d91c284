/** Bugs planted in how a node waits for a deletion in slices, and carries it out. */
import { type Mutant, mutant, patchesOf } from "../../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

const READ = "requests/read-path";
const READER = "core/deletions/guarded-reader";

export const WAIT_MUTANTS: readonly Mutant[] = [
  mutant(
    "waits: a second deletion replaces the first",
    kv("core/deletions/sliced-deletion", "earlier !== undefined", "false"),
  ),
  mutant(
    "waits: the next holder is fenced out",
    kv("core/locks/lock-queue", "checkClaimPassed(reader, lock, first);", ""),
  ),
  mutant(
    "waits: a compaction overtakes a deletion",
    kv(
      "core/deletions/deletion-guard",
      "compactedRevision >= deletion",
      "compactedRevision > deletion",
    ),
  ),
  mutant("waits: a read sees half a deletion", kv(READER, "checkKeyRow(deletion, key);", ";")),
  mutant(
    "waits: every read waits",
    kv(
      READER,
      "checkKeyRow(deletion, key);",
      "throw new DeletionInTheWay(deletion, deletion.rest);",
    ),
  ),
  mutant(
    "waits: a read of the past waits",
    node(
      "readers/list-pages",
      "checkPassed(state, query, revision);",
      "checkPassed(state, query);",
    ),
  ),
  mutant(
    "waits: a local read waits without a leader",
    node(READ, "mayGoBack && !knowsLeader()", "false"),
  ),
  mutant(
    "waits: a read from before has the latest revision",
    kv("core/deletions/state-before", "{ ...now, revision }", "now"),
  ),
  mutant(
    "waits: a transaction reads half a deletion",
    node("requests/long-reads", "given(guard(reader))", "given(reader)"),
  ),
  mutant(
    "waits: a lease shows deleted keys",
    node(
      "requests/store",
      "leaseReading(state, lease, { ...keys, isShown })",
      "leaseReading(parts.state, lease, { ...keys, isShown })",
    ),
  ),
  mutant(
    "waits: a list of leases counts deleted keys",
    kv(READER, "for (const { key } of rows)", "for (const { key } of [])"),
  ),
  mutant(
    "waits: a lease is renewed without its key",
    node("leases/lease-keeper", " || hasEndedWithKey(this.#parts.state, lease, record)", ""),
  ),
  mutant(
    "waits: a lease holds up the expiry of others",
    node("leases/lease-keeper", "mustEndLater(this.#parts.state, lease)", "false"),
  ),
  mutant(
    "waits: a change of health waits for a deletion",
    kv("core/consul/end-sessions", "level >= STATE_LEVEL.promptHealth", "false"),
  ),
  mutant(
    "waits: a watch of other keys stops too",
    node("watch/tail-reader", "commonPart(deletion.rest, range)", "true"),
  ),
  mutant(
    "waits: a deferred write is not sent again",
    node(
      "requests/deferred-writes",
      "outcome = await write.submit(write.deadlineMs);",
      'return { kind: "failed", error: waitedTooLong(deferral, "not_applied") };',
    ),
  ),
  mutant(
    "waits: a deletion that goes on is said not to be applied",
    node("requests/deferred-writes", '{ outcome: "unknown" }', '{ outcome: "not_applied" }'),
  ),
  mutant(
    "waits: the caller does not wait for its count",
    node(
      "requests/deferred-writes",
      "await deletionWaits.wait(deferral, 0, resultDeadlineMs)",
      "true",
    ),
  ),
  mutant(
    "waits: a new leader leaves a deletion open",
    node(
      "upkeep/deletion-keeper",
      "applied(): void {",
      "applied() { if (!openDeletion(this.#parts.state)) this.term = this.#parts.raft.driver.view().term;",
    ),
    node(
      "upkeep/deletion-keeper",
      "return leads &&",
      "return leads && raft.driver.view().term === this.term &&",
    ),
  ),
];
