/**
 * Everything that a seed decides about a run of whole nodes: how they find each other, what goes
 * wrong, and what operators and clients do meanwhile.
 */
import type { RaftDriverOptions, RaftOptions } from "@caucus/raft";
import { Dice } from "../kernel/dice.ts";
import type { DiskOptions } from "../kernel/disk.ts";
import type { NetworkOptions } from "../kernel/network.ts";

/** How one node is started. Other nodes are given by their labels. */
export interface NodePlan {
  readonly label: number;
  /**
   * Last byte of the node's address. Of several founders, the one with the lowest address asks for
   * promises.
   */
  readonly host: number;
  readonly join: readonly number[];
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number | undefined;
  readonly gossipSeeds: readonly number[];
  readonly zone?: string;
  readonly standby?: boolean;
  /** When the node is first started, in virtual ms. */
  readonly startMs: number;
}

/**
 * `listed`: several nodes list each other and found a cluster together. `overlapping`: all nodes
 * list the same node, and some list others as well. `init`, `bootstrap`: one node founds a cluster
 * alone, and the others list it. `expect`: a given number of nodes that see each other in gossip
 * found a cluster. `gossip`: one node founds a cluster alone, and the others learn of it only
 * through gossip. `alone`: like `gossip`, but the founder is not told of any other node, so it
 * founds another cluster if it loses its disk. `forked`: like `alone`, and other nodes join that
 * second cluster (fork.ts). `rivals`: two nodes found a cluster each, which is an operator's
 * mistake.
 */
export type Founding =
  | "listed"
  | "overlapping"
  | "init"
  | "bootstrap"
  | "expect"
  | "gossip"
  | "alone"
  | "forked"
  | "rivals";

/** Mean virtual time between two faults of a kind, in ms; 0 means never. */
export interface NodesFaultIntervals {
  readonly crashMs: number;
  readonly stopMs: number;
  readonly partitionMs: number;
  readonly gossipPartitionMs: number;
  readonly rpcPartitionMs: number;
  /** Mean length of a partition. */
  readonly partitionLengthMs: number;
  readonly stallMs: number;
  readonly slowDiskMs: number;
  readonly hangingDiskMs: number;
  /** A wall clock is set wrong, by up to ten years, and corrected after a while. */
  readonly wallClockMs: number;
  readonly wipeMs: number;
  /**
   * A node that was told to found a cluster loses its disk and is restarted with the same options.
   */
  readonly wipeFounderMs: number;
  readonly loseMs: number;
  /** All members come back under new addresses at once. */
  readonly moveMs: number;
  /**
   * Interval between leadership transfers, which continue even after everything else has healed.
   */
  readonly transferMs: number;
  /** All processes end at once. */
  readonly blackoutMs: number;
  /** A data directory is copied, or an earlier copy is put back. */
  readonly copyMs: number;
  readonly operatorMs: number;
  /** A node is restarted with another build. */
  readonly buildMs: number;
  /** Chance that the leader is stopped soon after an operator's request. */
  readonly disturbRate: number;
}

export interface NodesSwarmOptions {
  readonly seed: number;
  readonly founding: Founding;
  readonly plans: readonly NodePlan[];
  /** Label of the node that receives `/init`. */
  readonly initLabel: number | undefined;
  readonly raft: RaftOptions & { readonly electionTimeoutMs: number };
  readonly raftDriver: RaftDriverOptions;
  readonly replaceAfterMs: number;
  readonly gossipLookMs: number;
  readonly settleMs: number;
  readonly deadVoterAfterMs: number;
  /** Only with this do the machines tell their use of the processor, and leaders that limp hand over. */
  readonly handOverPauseMs?: number;
  /** Whether nodes gossip. If not, they know each other only from lists. */
  readonly gossips: boolean;
  /** Whether gossip is sealed, members prove who they are, and leaders require authentication. */
  readonly isSecured: boolean;
  /** Whether the members measure their disks, which a lasting fault can then fill. */
  readonly hasDiskSpace?: boolean;
  /** Whether further clients delete ranges in slices. Measured disks are then small. */
  readonly deletesRanges?: boolean;
  readonly gossipIntervalMs: number;
  readonly network: NetworkOptions;
  readonly gossipNetwork: NetworkOptions;
  readonly disk: DiskOptions;
  readonly faults: NodesFaultIntervals;
  /** Share of the nodes that start with a build that knows only the first state level. */
  readonly oldBuilds: number;
  /** Number of clients. Each writes its own keys. */
  readonly clients: number;
  /** Mean pause of a client, in ms. */
  readonly clientPauseMs: number;
  readonly snapshotBreakRate: number;
  readonly chunkCorruptionRate: number;
}

const FOUNDINGS: readonly Founding[] = [
  ...(["listed", "overlapping", "init", "bootstrap", "rivals"] as const),
  ...(["expect", "expect", "expect", "gossip", "gossip", "alone", "alone"] as const),
  ...(["forked", "forked"] as const),
];

/** When late nodes start, in ms, unless fork.ts starts them earlier. */
const LATE_MS = 40_000;

/** Draws the options of a seed. */
export function drawNodesOptions(seed: number): NodesSwarmOptions {
  const dice = new Dice(seed, "nodes");
  const founding = dice.pick(FOUNDINGS);
  const plans = drawPlans(dice, founding);
  const isByList = plans.some(({ join }) => join.length > 0);
  const electionTimeoutMs = dice.pick([300, 500, 1000]);
  const compactionEntries = dice.pick([5, 20, 1000]);
  const deletesRanges = new Dice(seed, "ranges").chance(0.5);
  return {
    seed,
    founding,
    plans,
    initLabel: founding === "init" ? 1 : undefined,
    raft: {
      electionTimeoutMs,
      heartbeatIntervalMs: electionTimeoutMs / dice.pick([4, 5]),
    },
    raftDriver: {
      tickMs: 50,
      compactionEntries,
      compactionKeepEntries: dice.pick([1, 5]),
    },
    replaceAfterMs: dice.pick([2_000, 4_000]),
    gossipLookMs: dice.pick([1_000, 3_000]),
    settleMs: dice.pick([500, 3_000]),
    deadVoterAfterMs: dice.pick([4_000, 10_000]),
    gossips: !isByList || dice.chance(0.7),
    isSecured: new Dice(seed, "seal").chance(0.25),
    hasDiskSpace: new Dice(seed, "disk space").chance(deletesRanges ? 0.5 : 0.25),
    deletesRanges,
    gossipIntervalMs: dice.pick([200, 500]),
    network: drawNetwork(dice, 0),
    gossipNetwork: drawNetwork(dice, dice.pick([0, 0.05])),
    disk: {
      syncMsMin: dice.uniform(0.1, 1),
      syncMsMax: dice.pick([3, 20, 150]),
      flushMsMax: dice.pick([50, 300]),
      failureRate: dice.chance(0.2) ? 0.001 : 0,
      canForget: false,
    },
    // Transfers of leadership must leave each leader enough time: it needs two election timeouts to
    // see which nodes answer.
    faults: {
      ...drawFaults(dice, founding, 1_000 + 4 * electionTimeoutMs),
      ...drawBusyOperator(new Dice(seed, "busy operator"), founding),
    },
    oldBuilds: new Dice(seed, "builds").pick([0, 0.3, 0.6, 1]),
    clients: dice.between(1, 3),
    clientPauseMs: dice.pick([200, 1_000]),
    snapshotBreakRate: dice.chance(0.3) ? 0.05 : 0,
    chunkCorruptionRate: 0,
  };
}

/**
 * Any two sets of nodes that could found a cluster have a node in common, which can promise itself
 * to only one of them. Otherwise, two clusters would be a correct result, as with `rivals`.
 */
function drawPlans(dice: Dice, founding: Founding): readonly NodePlan[] {
  const isTogether = founding === "listed" || founding === "expect";
  const founders = isTogether ? dice.between(2, 5) : founding === "rivals" ? 2 : 1;
  const spares = founding === "expect" ? Math.min(2, founders - 1) : 2;
  const isByGossip = !["listed", "overlapping", "init", "bootstrap"].includes(founding);
  const isForked = founding === "forked";
  const count = Math.max(founders, isTogether ? 2 : 3) + dice.between(isForked ? 2 : 0, spares);
  const labels = Array.from({ length: count }, (_, index) => index + 1);
  const hosts = dice.sample(labels, count);
  const others = (label: number, low: number): number[] =>
    dice.sample(
      labels.filter((other) => other !== label),
      dice.between(low, count - 1),
    );
  const listOf = (label: number): number[] => {
    if (isByGossip) return [];
    // Node 1 is in every set of founders.
    if (founding === "listed" && label <= founders) return labels.slice(0, founders);
    if (label > 1) return [...new Set([1, ...others(label, 0)])];
    return founding === "overlapping" ? others(label, 1) : [];
  };
  const knowsNobody = isForked || founding === "alone";
  const spread = knowsNobody ? 500 : dice.pick([500, 3_000, 15_000]);
  return labels.map((label) => ({
    label,
    host: hosts[label - 1] as number,
    join: listOf(label),
    bootstrap: !isTogether && !["overlapping", "init"].includes(founding) && label <= founders,
    bootstrapExpect: founding === "expect" ? founders : undefined,
    // All others are seeds. If there were only a few seeds and all of them were lost, the remaining
    // nodes could not find each other.
    gossipSeeds: labels.filter((other) => other !== label && !(knowsNobody && label === 1)),
    // Rivals start together, so that neither has seen the other's cluster yet.
    startMs:
      isForked && label > 3
        ? LATE_MS
        : dice.uniform(0, founding === "rivals" && label <= founders ? 300 : spread),
  }));
}

function drawNetwork(dice: Dice, duplicateRate: number): NetworkOptions {
  const delayMsMin = dice.uniform(0.1, 2);
  return {
    lossRate: dice.chance(0.5) ? dice.pick([0.005, 0.03]) : 0,
    duplicateRate,
    reorderRate: 0,
    longDelayRate: dice.chance(0.4) ? dice.pick([0.005, 0.03]) : 0,
    delayMsMin,
    delayMsMax: delayMsMin + dice.pick([2, 10, 40]),
    ordered: true,
  };
}

function drawFaults(dice: Dice, founding: Founding, transferMs: number): NodesFaultIntervals {
  const often = (probability: number, low: number, high: number): number =>
    dice.chance(probability) ? dice.uniform(low, high) : 0;
  // The scenario in fork.ts takes a while, and too many faults would prevent it.
  const disturbance = founding === "forked" ? 0.1 : 1;
  return {
    crashMs: often(0.7 * disturbance, 1_000, 8_000),
    stopMs: often(0.3, 5_000, 20_000),
    partitionMs: often(0.5 * disturbance, 2_000, 10_000),
    gossipPartitionMs: often(0.4 * disturbance, 3_000, 10_000),
    rpcPartitionMs: often(0.4 * disturbance, 3_000, 10_000),
    partitionLengthMs: dice.pick([2_000, 5_000, 15_000]),
    stallMs: often(0.3, 3_000, 10_000),
    slowDiskMs: often(0.3, 3_000, 10_000),
    hangingDiskMs: often(0.3, 4_000, 15_000),
    wipeMs: often(0.5 * disturbance, 4_000, 15_000),
    wipeFounderMs: ["gossip", "alone"].includes(founding) ? dice.uniform(1_000, 3_000) : 0,
    loseMs: often(0.5 * disturbance, 5_000, 15_000),
    moveMs: often(0.3, 10_000, 30_000),
    transferMs: dice.chance(0.3) ? transferMs : 0,
    blackoutMs: often(0.2, 10_000, 30_000),
    copyMs: often(0.5, 500, 2_000),
    operatorMs: often(0.5 * disturbance, 1_000, 6_000),
    disturbRate: dice.pick([0, 0.1]),
    buildMs: often(0.5, 2_000, 10_000),
    wallClockMs: often(0.5, 2_000, 10_000),
  };
}

/** Most requests of an operator meet no leader or change nothing, so some runs have many of them. */
function drawBusyOperator(dice: Dice, founding: Founding): Partial<NodesFaultIntervals> {
  return founding !== "forked" && dice.chance(0.3) ? { operatorMs: dice.uniform(150, 450) } : {};
}
