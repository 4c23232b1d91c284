/**
 * Everything that a seed decides, drawn at random. This is "swarm testing": each run has some
 * faults at certain rates and others not at all. That finds more bugs than using every fault at its
 * average rate in every run.
 */
import type { RaftDriverOptions, RaftOptions } from "@caucus/raft";
import { Dice } from "../kernel/dice.ts";
import type { DiskOptions } from "../kernel/disk.ts";
import type { NetworkOptions } from "../kernel/network.ts";

/** Mean virtual time between two faults of a kind, in ms; 0 means never. */
export interface RaftFaultIntervals {
  readonly crashMs: number;
  readonly gracefulStopMs: number;
  readonly twoWayPartitionMs: number;
  readonly oneWayPartitionMs: number;
  readonly flakyLinkMs: number;
  readonly stallMs: number;
  readonly clockDriftMs: number;
  readonly slowDiskMs: number;
  readonly hangingDiskMs: number;
  readonly fullDiskMs: number;
  readonly forgetMs: number;
  readonly wipeMs: number;
  readonly membershipMs: number;
  readonly transferMs: number;
  readonly compactionMs: number;
}

export interface TargetedFaultRates {
  /** Kind of message after which its sender may crash. */
  readonly sendKind: string;
  /**
   * Chance of a fault at each such message, write, election and joint configuration, respectively.
   */
  readonly sendRate: number;
  readonly writeRate: number;
  readonly leaderRate: number;
  readonly jointRate: number;
  /** Chance of a fault when a follower has committed an entry before its leader. */
  readonly earlyCommitRate: number;
}

export interface RaftWorkload {
  readonly clients: number;
  readonly keys: number;
  /** Mean pause of a client between two requests, in ms. */
  readonly pauseMs: number;
  /** Share of clients that write through a session. */
  readonly sessionShare: number;
  readonly readShare: number;
  readonly localReadShare: number;
  /** Shares of the writes; the rest are puts. */
  readonly deleteShare: number;
  readonly getAndSetShare: number;
  readonly compareAndSetShare: number;
  /** Time without an answer after which the outcome of a request counts as unknown, in ms. */
  readonly timeoutMs: number;
  /** Chance that a request is lost on its way to the node. Answers have the same chance. */
  readonly lossRate: number;
}

/** What happens to the history of the keys. */
export interface HistoryOptions {
  /** Number of clients that write several keys at once and read the past. */
  readonly clients: number;
  /** Number of clients that watch keys. */
  readonly watchers: number;
  /** Share of the history clients' requests that read. */
  readonly readShare: number;
  /** Mean time between two acts of the leader's upkeep, in ms. */
  readonly upkeepMs: number;
  /** Chance that such an act compacts whatever the retention policy says. */
  readonly compactionRate: number;
  /** Replicated ms per ms of the simulation. */
  readonly timeRate: number;
}

export interface RaftSwarmOptions {
  readonly seed: number;
  /** Number of voters in the first configuration. */
  readonly voters: number;
  /** Number of further machines, for learners, promotions and replacements. */
  readonly spares: number;
  readonly raft: RaftOptions & { readonly electionTimeoutMs: number };
  readonly raftDriver: RaftDriverOptions & { readonly tickMs: number };
  /** Whether messages are encoded as bytes. If not, they are passed as objects, which is faster. */
  readonly encodesMessages: boolean;
  /** Share of the processes that know announcements (R50 to R53). */
  readonly announcingShare: number;
  readonly network: NetworkOptions;
  readonly disk: DiskOptions;
  readonly faults: RaftFaultIntervals;
  readonly targetedFaults: TargetedFaultRates;
  /** Whether clocks run at different rates from the start. */
  readonly driftingClocks: boolean;
  readonly workload: RaftWorkload;
  readonly history: HistoryOptions;
  /** Number of clients that contend for a lock. */
  readonly lockClients: number;
  /** Whether further clients delete ranges in slices. */
  readonly deletesRanges: boolean;
  /** Chances per chunk that a snapshot stream breaks, and that the chunk is damaged. */
  readonly snapshotBreakRate: number;
  readonly chunkCorruptionRate: number;
}

/** Draws the options of a seed. */
export function drawRaftOptions(seed: number): RaftSwarmOptions {
  const dice = new Dice(seed, "swarm");
  const voters = dice.pick([1, 2, 3, 3, 3, 4, 5, 5, 6, 7]);
  const electionTimeoutMs = dice.pick([100, 200, 300]);
  const faults = drawFaults(dice, electionTimeoutMs);
  return {
    seed,
    voters,
    spares: dice.between(1, 3),
    ...drawRaft(dice, electionTimeoutMs),
    encodesMessages: dice.chance(0.2),
    announcingShare: new Dice(seed, "announcing").pick([0, 0.7, 1, 1, 1, 1]),
    network: drawNetwork(dice, electionTimeoutMs),
    disk: {
      syncMsMin: dice.uniform(0.1, 1),
      syncMsMax: dice.pick([1, 3, 10, 40]),
      flushMsMax: dice.pick([5, 50, 300]),
      failureRate: dice.chance(0.3) ? 0.002 : 0,
      canForget: faults.forgetMs > 0,
    },
    faults,
    targetedFaults: drawTargetedFaults(dice, seed),
    driftingClocks: dice.chance(0.3),
    workload: drawWorkload(dice, electionTimeoutMs),
    history: drawHistory(new Dice(seed, "history"), electionTimeoutMs),
    lockClients: new Dice(seed, "locks").pick([0, 0, 2, 3]),
    deletesRanges: new Dice(seed, "ranges").chance(0.5),
    snapshotBreakRate: dice.chance(0.5) ? dice.uniform(0, 0.1) : 0,
    chunkCorruptionRate: dice.chance(0.5) ? dice.uniform(0, 0.2) : 0,
  };
}

function drawRaft(
  dice: Dice,
  electionTimeoutMs: number,
): Pick<RaftSwarmOptions, "raft" | "raftDriver"> {
  const compactionEntries = dice.pick([3, 10, 10, 30, 100, 1000]);
  return {
    raft: {
      electionTimeoutMs,
      heartbeatIntervalMs: electionTimeoutMs / dice.pick([4, 5, 10]),
      entriesPerMessageMax: dice.pick([1, 2, 8, 1024]),
      bytesPerMessageMax: dice.pick([100, 1000, 1024 * 1024]),
      inflightMessagesMax: dice.pick([1, 2, 8, 64]),
      inflightBytesMax: dice.pick([1000, 16 * 1024 * 1024]),
      uncommittedBytesMax: dice.pick([2000, 64 * 1024 * 1024]),
      readsMax: dice.pick([2, 4096]),
    },
    raftDriver: {
      tickMs: electionTimeoutMs / 10,
      compactionEntries,
      compactionKeepEntries: dice.pick([1, 1, 5, compactionEntries]),
    },
  };
}

function drawNetwork(dice: Dice, electionTimeoutMs: number): NetworkOptions {
  const delayMsMin = dice.uniform(0.1, 2);
  return {
    lossRate: dice.chance(0.6) ? dice.pick([0.005, 0.02, 0.1]) : 0,
    duplicateRate: dice.chance(0.5) ? dice.pick([0.01, 0.1]) : 0,
    reorderRate: dice.chance(0.5) ? dice.pick([0.05, 0.5, 0.5]) : 0,
    longDelayRate: dice.chance(0.5) ? dice.pick([0.005, 0.03, 0.2]) : 0,
    delayMsMin,
    delayMsMax: delayMsMin + electionTimeoutMs * dice.pick([0.005, 0.02, 0.1]),
    ordered: dice.chance(0.5),
  };
}

/**
 * Fault intervals are proportional to the election timeout: a run lasts about forty election
 * timeouts.
 */
function drawFaults(dice: Dice, electionTimeoutMs: number): RaftFaultIntervals {
  const often = (probability: number, low: number, high: number): number =>
    dice.chance(probability) ? dice.uniform(low, high) * electionTimeoutMs : 0;
  return {
    crashMs: often(0.6, 1, 10),
    gracefulStopMs: often(0.3, 5, 20),
    twoWayPartitionMs: often(0.6, 2, 10),
    oneWayPartitionMs: often(0.4, 2, 10),
    flakyLinkMs: often(0.3, 3, 10),
    stallMs: often(0.4, 2, 10),
    clockDriftMs: often(0.4, 2, 10),
    slowDiskMs: often(0.4, 2, 10),
    hangingDiskMs: often(0.4, 3, 15),
    forgetMs: often(0.3, 5, 15),
    wipeMs: often(0.3, 5, 15),
    membershipMs: often(0.7, 0.2, 2),
    transferMs: often(0.4, 1, 8),
    compactionMs: often(0.5, 0.3, 6),
    fullDiskMs: often(0.3, 3, 15),
  };
}

function drawTargetedFaults(dice: Dice, seed: number): TargetedFaultRates {
  const rate = (probability: number, values: readonly number[]): number =>
    dice.chance(probability) ? dice.pick(values) : 0;
  return {
    sendKind: dice.pick(["vote", "vote-reply", "append", "append-reply", "timeout-now"]),
    sendRate: rate(0.4, [0.01, 0.1, 0.3]),
    writeRate: rate(0.3, [0.003, 0.02]),
    leaderRate: rate(0.5, [0.2, 0.7]),
    jointRate: rate(0.6, [0.3, 1]),
    earlyCommitRate: new Dice(seed, "early commits").pick([0, 0.03, 0.1, 0.3]),
  };
}

function drawWorkload(dice: Dice, electionTimeoutMs: number): RaftWorkload {
  return {
    clients: dice.between(1, 6),
    keys: dice.between(1, 5),
    pauseMs: electionTimeoutMs * dice.pick([0.03, 0.1, 0.3]),
    sessionShare: dice.pick([0, 0.5, 1]),
    readShare: dice.uniform(0.1, 0.6),
    localReadShare: dice.uniform(0, 0.2),
    deleteShare: dice.uniform(0, 0.3),
    getAndSetShare: dice.uniform(0, 0.3),
    compareAndSetShare: dice.uniform(0, 0.3),
    timeoutMs: electionTimeoutMs * dice.uniform(0.5, 3),
    lossRate: dice.chance(0.5) ? dice.uniform(0, 0.05) : 0,
  };
}

function drawHistory(dice: Dice, electionTimeoutMs: number): HistoryOptions {
  return {
    clients: dice.between(1, 2),
    watchers: dice.integer(4),
    readShare: dice.uniform(0.2, 0.8),
    upkeepMs: electionTimeoutMs * dice.pick([0.5, 1, 3]),
    compactionRate: dice.pick([0, 0, 0.03, 0.2]),
    timeRate: dice.pick([1, 100, 400]),
  };
}
