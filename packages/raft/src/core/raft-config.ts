import { defaultsOf, type NumberOptions, OptionProblems, type Partially } from "@caucus/base";

/**
 * Timing and limits of the core. Byte limits include a fixed overhead per entry. The driver has its
 * own in `RaftDriverConfig`.
 */
export interface RaftConfig {
  /**
   * How long a follower waits to hear from a leader before it campaigns. Each wait is random in
   * [electionTimeoutMs, 2 × electionTimeoutMs) (Raft §5.2), or longer if the disk is slow (R22). A
   * leader that gets no replies from a quorum for this long steps down. Default 600.
   */
  readonly electionTimeoutMs: number;
  /**
   * Interval between a leader's heartbeats. At most a third of `electionTimeoutMs`. Default 100.
   */
  readonly heartbeatIntervalMs: number;
  /**
   * A disk counts as hanging once a single write has taken this long. The node then does not
   * campaign. If it leads, it hands over leadership, provided that the other members' disks are
   * faster; after hand-overs that did not help, it waits up to four times as long. Default `electionTimeoutMs`.
   */
  readonly diskTimeoutMs: number;
  /** Maximum number of entries in one append. Default 1,024. */
  readonly entriesPerMessageMax: number;
  /**
   * Size limit of one append. The entry that reaches the limit is still included. Default 1 MiB.
   */
  readonly bytesPerMessageMax: number;
  /** Maximum number of unanswered appends with entries, per follower. Default 64. */
  readonly inflightMessagesMax: number;
  /**
   * A follower is sent no more entries while this many bytes are unacknowledged. Default 16 MiB.
   */
  readonly inflightBytesMax: number;
  /**
   * Maximum size of all entries that are uncommitted or not yet on the leader's own
   * disk. The leader refuses proposals beyond it, so that a hanging disk can't exhaust
   * the memory. Default 64 MiB.
   */
  readonly uncommittedBytesMax: number;
  /** Size limit of the committed entries that are applied in one turn. Default 1 MiB. */
  readonly applyBytesMax: number;
  /**
   * Maximum number of pending read-index requests: a node's own or, on the leader, those of
   * all nodes. Default 4,096.
   */
  readonly readsMax: number;
}

export type RaftOptions = Partially<RaftConfig>;

const MIB = 1024 * 1024;

/** Default and range of each option, and the help of those that are flags of `caucus node`. */
export const RAFT_OPTIONS: NumberOptions<RaftConfig, "electionTimeoutMs" | "uncommittedBytesMax"> =
  {
    electionTimeoutMs: {
      default: 600,
      min: 50,
      max: 60_000,
      unit: "ms",
      doc: "How long a follower waits for a leader before it starts an election. The actual time is random, between this and twice as long.",
    },
    heartbeatIntervalMs: { default: 100, min: 10, max: 30_000, unit: "ms" },
    diskTimeoutMs: { default: 600, unit: "ms" },
    entriesPerMessageMax: 1024,
    bytesPerMessageMax: MIB,
    inflightMessagesMax: 64,
    inflightBytesMax: 16 * MIB,
    uncommittedBytesMax: {
      default: 64 * MIB,
      min: 1_024,
      unit: "bytes",
      doc: "A leader refuses writes as overloaded when more bytes than this are uncommitted or not yet on its own disk. The default shrinks with --memory-mb.",
    },
    applyBytesMax: MIB,
    readsMax: 4096,
  };

export const RAFT_DEFAULTS: RaftConfig = defaultsOf(RAFT_OPTIONS);

/**
 * Fills in defaults. Adds all invalid options to `problems` or, without that argument, throws a
 * CaucusError `invalid_argument` that lists them.
 */
export function resolveRaftConfig(options: RaftOptions, problems?: OptionProblems): RaftConfig {
  const found = problems ?? new OptionProblems();
  const config = found.numbers(RAFT_OPTIONS, options);
  const { electionTimeoutMs, heartbeatIntervalMs } = config;
  if (heartbeatIntervalMs * 3 > electionTimeoutMs) {
    const allowed = `at most a third of electionTimeoutMs (${electionTimeoutMs})`;
    found.add("heartbeatIntervalMs", heartbeatIntervalMs, allowed);
  }
  if (problems === undefined) found.refuse();
  return { ...config, diskTimeoutMs: options.diskTimeoutMs ?? electionTimeoutMs };
}
