/** What a driver is given: its limits and its parts. */
import {
  defaultsOf,
  type Logger,
  type NumberOptions,
  OptionProblems,
  type Partially,
  type Rng,
} from "@caucus/base";
import type { ClusterId, LogIndex, MemberKey, Term } from "../core/identity.ts";
import type { RaftConfig } from "../core/raft-config.ts";
import type { LogState, LogStore, PeerTransport, StateMachine } from "./ports.ts";

/** Limits of the driver, and when it compacts the log. The core has its own in `RaftConfig`. */
export interface RaftDriverConfig {
  /** Interval of the driver's `tick`; with `tickBy`, only while it has work. Default 10. */
  readonly tickMs: number;
  /**
   * Maximum number of received messages waiting for the next turn. Further messages are dropped.
   * Default 16,384.
   */
  readonly inboxMax: number;
  /** Maximum number of proposals waiting for their entry to be applied. Default 65,536. */
  readonly proposalsMax: number;
  /** Maximum number of reads waiting for a result. Default 65,536. */
  readonly readersMax: number;
  /** The log is compacted once it holds this many applied entries. Default 50,000. */
  readonly compactionEntries: number;
  /**
   * The log is also compacted once this many bytes were applied since the last
   * compaction. Default 128 MiB.
   */
  readonly compactionBytes: number;
  /**
   * Number of applied entries that compaction keeps for followers that are
   * slightly behind. Default 5,000.
   */
  readonly compactionKeepEntries: number;
  /**
   * While a snapshot is being sent, compaction keeps the entries after it, but only until this many
   * bytes have been applied since the last compaction. Default 512 MiB.
   */
  readonly streamLogBytesMax: number;
}

export type RaftDriverOptions = Partially<RaftDriverConfig>;

const MIB = 1024 * 1024;

/** Default and range of each option, and the help of those that are flags of `caucus node`. */
export const RAFT_DRIVER_OPTIONS: NumberOptions<
  RaftDriverConfig,
  Exclude<keyof RaftDriverConfig, "tickMs" | "inboxMax">
> = {
  tickMs: 10,
  inboxMax: 16_384,
  proposalsMax: {
    default: 65_536,
    unit: "writes",
    doc: "The maximum number of writes that can wait on this node at once; more are refused as overloaded.",
  },
  readersMax: {
    default: 65_536,
    unit: "reads",
    doc: "The maximum number of linearizable reads that can wait on this node at once; more are refused as overloaded.",
  },
  compactionEntries: {
    default: 50_000,
    unit: "entries",
    doc: "Compacts the Raft log when it holds more applied entries than this.",
  },
  compactionBytes: {
    default: 128 * MIB,
    min: 1_024,
    unit: "bytes",
    doc: "Compacts the Raft log when its applied entries take more bytes than this.",
  },
  compactionKeepEntries: {
    default: 5000,
    unit: "entries",
    doc: "How many applied entries a compaction keeps, for followers that are slightly behind.",
  },
  streamLogBytesMax: {
    default: 512 * MIB,
    min: 1_024,
    unit: "bytes",
    doc: "While a snapshot is sent to a follower, the Raft log is not compacted until it grows beyond this size.",
  },
};

export const RAFT_DRIVER_DEFAULTS: RaftDriverConfig = defaultsOf(RAFT_DRIVER_OPTIONS);

/**
 * Fills in defaults. Adds all invalid options to `problems` or, without that argument, throws a
 * CaucusError `invalid_argument` that lists them.
 */
export function resolveRaftDriverConfig(
  options: RaftDriverOptions,
  problems?: OptionProblems,
): RaftDriverConfig {
  const found = problems ?? new OptionProblems();
  const config = found.numbers(RAFT_DRIVER_OPTIONS, options);
  if (problems === undefined) found.refuse();
  return config;
}

/**
 * Notifies the owner of a driver. The driver calls these methods within a turn, so
 * they must return quickly.
 */
export interface DriverObserver<Result = unknown> {
  /** Role, leader, term or configuration changed. */
  changed?(): void;
  /** The local state now includes all entries up to this index. */
  applied?(index: LogIndex): void;
  /** @internal Called for each applied entry, before `applied`. Only a command has a result. */
  result?(index: LogIndex, term: Term, result: Result | undefined): void;
  /**
   * Leader only: a batch is committed. `latencyMs` is the time since it was
   * handed to the local disk.
   */
  committed?(latencyMs: number): void;
  /** A transfer of leadership is about to be tried. What is proposed within this call reaches the successor. */
  transferring?(): void;
  /** Storage failed or an invariant broke. The driver has stopped. */
  poisoned?(error: Error): void;
}

export interface RaftDriverParts<Result = unknown> {
  readonly self: MemberKey;
  readonly cluster: ClusterId;
  /** Incremented and fsynced at each start with this data directory. */
  readonly startCounter: number;
  readonly raftConfig: RaftConfig;
  readonly driverConfig: RaftDriverConfig;
  readonly logStore: LogStore;
  /**
   * The current state of the log store. Default `logStore.opened`. If this node creates a cluster
   * and has written the initial batch since it opened the store, pass INITIAL_LOG_STATE.
   */
  readonly logState?: LogState;
  readonly stateMachine: StateMachine<Result>;
  readonly transport: PeerTransport;
  readonly rng: Rng;
  /** Runs `turn` soon, but not within this call. */
  readonly schedule: (turn: () => void) => void;
  /**
   * Runs `turn` after a few milliseconds. Only with this does a leader hold back commits and small
   * batches, which saves messages and syncs (R44, R45).
   */
  readonly scheduleAfter?: (delayMs: number, turn: () => void) => void;
  /**
   * Asks for a call of `tick` at this monotonic time at the latest. With this, the owner calls `tick`
   * once at the start, and then only has to keep the earliest request since the last call (R46).
   */
  readonly tickBy?: ((monotonicMs: number) => void) | undefined;
  /** Returns the current monotonic time. */
  readonly nowMs: () => number;
  readonly observer?: DriverObserver<Result>;
  readonly logger?: Logger;
  /** @internal The largest command that the transport can deliver. Default: no limit. */
  readonly commandBytesMax?: number;
  /** @internal The owner checks its commands and never changes their bytes, so the driver copies none. */
  readonly canShareBytes?: boolean;
}
