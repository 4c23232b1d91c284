/** Bugs planted in how a leader decides when leases end. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");
const raft = patchesOf("raft");

export const LEASE_MUTANTS: readonly Mutant[] = [
  mutant(
    "lease renewed without a round of heartbeats",
    node(
      "leases/lease-keeper",
      "const confirm = unapplied.read.bind(unapplied);",
      'const confirm = (_deadlineMs, done) => done({ kind: "ready", index: 0 });',
    ),
  ),
  mutant(
    "renewal confirmed by any member that asks",
    raft(
      "core/raft",
      "return isConfirmedBy(raft, raft.role, key) ? commitBoundOf",
      "return true ? commitBoundOf",
    ),
  ),
  mutant(
    "renewal that overlooks announced entries",
    raft(
      "core/raft",
      "? commitBoundOf(raft, raft.role) : undefined",
      "? raft.log.commitIndex : undefined",
    ),
  ),
  mutant(
    "time of a lease told before the leader has its grant",
    node("assembly/administration", "applied.wait(after,", "applied.wait(0,"),
  ),
  mutant(
    "full time of a lease taken for committed once it is on the leader's disk",
    node(
      "assembly/active-member",
      "const { commitIndex, lastIndex, role, term } =",
      "const { durableIndex: commitIndex, lastIndex, role, term } =",
    ),
  ),
  mutant(
    "forwarded write answered with the result of another entry",
    node("requests/write-reply", "if (applied.term !== term)", "if (!applied.result)"),
  ),
  mutant(
    "lease renewed without its full time in the log",
    node("leases/lease-keeper", 'case "shortened":', 'case "shortened": return record.ttlMs;'),
  ),
  mutant(
    "lease ended by a stalled leader",
    // Its clock goes on during the stall, and it keeps what it knew until it leads again.
    node(
      "leases/lease-keeper",
      "this.#parts = parts;",
      "const { clock, view } = parts;\n" +
        "this.#parts = { ...parts, view: () => ({ ...view(), nowMs: clock.monotonicMs() }) };",
    ),
    node(
      "leases/lease-keeper",
      'if (role !== "leader")\n            this.#reign = undefined;\n        else if (this.#reign?.term !== term) {',
      'if (role !== "leader")\n            return undefined;\n        else if (this.#reign === undefined) {',
    ),
  ),
  mutant(
    "lease runs out while reads stall",
    node("leases/lease-time", "return clockMs - this.#pausedMs;", "return clockMs;"),
  ),
  mutant(
    "lease that no new leader gives its time",
    node("leases/lease-clock", "deadlineMs: nowMs + remainingMs,", "deadlineMs: nowMs,"),
  ),
  mutant(
    "lease immortal under changing leaders",
    node(
      "leases/lease-clock",
      "if (inherited === undefined || inherited.checkpointMs > nowMs)",
      "if (true)",
    ),
  ),
  mutant(
    "lease immortal under short reigns",
    node("leases/lease-clock", "FIRST_CHECKPOINT_MS = 150", "FIRST_CHECKPOINT_MS = 800"),
  ),
  mutant(
    "lease immortal under quick hand-overs",
    node("leases/lease-keeper", "SHORT_REIGN_MS = 500", "SHORT_REIGN_MS = 0"),
  ),
  mutant(
    "lease of a rewritten key left behind",
    kv("core/leases/attachment-changes", "record.isDisposable === true && !isUsed", "false"),
  ),
  mutant(
    "lease of a rewritten key ended although it was renewed",
    node("leases/lease-keeper", "if (record.isDisposable !== true)", "if (true)"),
  ),
];
