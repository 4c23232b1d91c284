/**
 * Everything that a seed decides about a gossip cluster, drawn at random. Each kind of fault is
 * switched off in some of the seeds. Times are in units of the gossip interval: a run of 10,000
 * steps lasts about 50 to 600 intervals, depending on the number of nodes.
 */
import type { ChitchatRuleOptions } from "@caucus/chitchat";
import { Dice } from "../kernel/dice.ts";
import type { NetworkOptions } from "../kernel/network.ts";

/** Mean virtual time between two faults of a kind, in ms; 0 means never. */
export interface GossipFaultIntervals {
  readonly crashMs: number;
  readonly leaveMs: number;
  readonly twoWayPartitionMs: number;
  readonly oneWayPartitionMs: number;
  readonly flakyLinkMs: number;
  readonly stallMs: number;
  readonly clockMs: number;
  readonly garbageMs: number;
  readonly replayMs: number;
  readonly inventedNodesMs: number;
  readonly forgeryMs: number;
  readonly reflectionMs: number;
  readonly madeUpNodesMs: number;
}

export interface GossipWorkload {
  readonly keys: number;
  /** Mean pause between two writes of a node's application, in ms. */
  readonly pauseMs: number;
  readonly deleteShare: number;
  readonly ttlShare: number;
  /** Length of most values. Long ones produce states that need many datagrams. */
  readonly valueLength: number;
}

/** The rules that a run sets. The others keep their defaults. */
export type GossipRules = Required<
  Pick<
    { [K in keyof ChitchatRuleOptions]: number },
    | "gossipIntervalMs"
    | "phiThreshold"
    | "samplingWindowSize"
    | "maxIntervalMs"
    | "initialIntervalMs"
    | "deadNodeGraceMs"
    | "markedForDeletionGraceMs"
    | "digestBytesMax"
  >
>;

export interface GossipSeal {
  /** Each process starts in one of these. Two of them are a cluster that is being migrated. */
  readonly modes: readonly ("off" | "mixed" | "required")[];
  readonly ageMsMax: number;
  /** Mean time between two attacks of the eavesdropper, in ms. */
  readonly attackMs: number;
  /** Mean time between two changes of a machine's keys, in ms; 0 means never. */
  readonly rotationMs: number;
}

export interface GossipSwarmOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Number of seed nodes. The nodes with the lowest labels are the seeds of all nodes. */
  readonly seedNodes: number;
  /** Number of nodes that stay down in the end. The others must notice and forget them. */
  readonly absentees: number;
  readonly rules: GossipRules;
  readonly seal: GossipSeal;
  readonly network: NetworkOptions;
  readonly faults: GossipFaultIntervals;
  /** Mean downtime of a machine, in ms. */
  readonly downMs: number;
  /** Whether clocks run at different rates from the start. */
  readonly driftingClocks: boolean;
  /**
   * A generation is the wall-clock time in units of this many ms, so all starts within one unit
   * have the same generation.
   */
  readonly generationUnitMs: number;
  readonly workload: GossipWorkload;
}

/** Draws the options of a seed. */
export function drawGossipOptions(seed: number): GossipSwarmOptions {
  const dice = new Dice(seed, "gossip swarm");
  const nodes = dice.pick([2, 3, 3, 4, 5, 5, 6, 7, 8, 10, 12, 16]);
  const gossipIntervalMs = dice.pick([100, 300, 500, 1000]);
  const valueLength = dice.pick([1, 10, 10, 10, 1000, 20_000]);
  const seedNodes = Math.min(nodes, dice.pick([1, 1, 2, 3]));
  return {
    seed,
    nodes,
    seedNodes,
    absentees: dice.integer(Math.min(3, nodes - seedNodes + 1)),
    rules: drawRules(dice, gossipIntervalMs),
    seal: drawSeal(new Dice(seed, "seal"), gossipIntervalMs),
    network: drawNetwork(dice, gossipIntervalMs),
    // A quarter of the seeds have no faults, to check that no running node is declared dead.
    faults: dice.chance(0.25)
      ? NO_FAULTS
      : drawFaults(dice, new Dice(seed, "liar"), gossipIntervalMs),
    downMs: gossipIntervalMs * dice.pick([1, 5, 20, 60]),
    driftingClocks: dice.chance(0.2),
    generationUnitMs: dice.pick([1, 1000, 1000, 10_000]),
    workload: {
      keys: dice.pick([2, 5, 5, 20, 60]),
      // Long values are meant to make states span many datagrams, not to add traffic. So they are
      // written less often.
      pauseMs: gossipIntervalMs * dice.pick(valueLength > 1000 ? [3, 10] : [0.3, 1, 3, 10]),
      deleteShare: dice.uniform(0, 0.5),
      ttlShare: dice.uniform(0, 0.3),
      valueLength,
    },
  };
}

function drawRules(dice: Dice, gossipIntervalMs: number): GossipRules {
  const intervals = (choices: readonly number[]): number => dice.pick(choices) * gossipIntervalMs;
  return {
    gossipIntervalMs,
    phiThreshold: dice.pick([8, 8, 8, 6, 12]),
    samplingWindowSize: dice.pick([5, 50, 1000]),
    maxIntervalMs: intervals([5, 10, 20]),
    initialIntervalMs: intervals([1, 2, 5, 10]),
    deadNodeGraceMs: intervals([10, 30, 100]),
    markedForDeletionGraceMs: intervals([3, 10, 30, 100]),
    // A quarter of the default, so that fewer made-up nodes are needed to fill a digest.
    digestBytesMax: 16_000,
  };
}

function drawSeal(dice: Dice, gossipIntervalMs: number): GossipSeal {
  if (dice.chance(0.7)) return { modes: ["off"], ageMsMax: 0, attackMs: 0, rotationMs: 0 };
  return {
    modes: dice.pick<GossipSeal["modes"]>([
      ["required"],
      ["required"],
      ["off", "mixed"],
      ["mixed", "required"],
    ]),
    ageMsMax: dice.pick([5_000, 20_000, 300_000]),
    attackMs: gossipIntervalMs * dice.pick([0.2, 1]),
    rotationMs: gossipIntervalMs * dice.pick([0, 3, 10]),
  };
}

function drawNetwork(dice: Dice, gossipIntervalMs: number): NetworkOptions {
  const delayMsMin = dice.uniform(0.1, 2);
  return {
    lossRate: dice.chance(0.6) ? dice.pick([0.01, 0.05, 0.2, 0.5]) : 0,
    duplicateRate: dice.chance(0.5) ? dice.pick([0.01, 0.1]) : 0,
    reorderRate: dice.chance(0.5) ? dice.pick([0.05, 0.5]) : 0,
    longDelayRate: dice.chance(0.4) ? dice.pick([0.005, 0.03, 0.2]) : 0,
    delayMsMin,
    delayMsMax: delayMsMin + gossipIntervalMs * dice.pick([0.01, 0.05, 0.2]),
    ordered: dice.chance(0.3),
  };
}

const NO_FAULTS: GossipFaultIntervals = {
  crashMs: 0,
  leaveMs: 0,
  twoWayPartitionMs: 0,
  oneWayPartitionMs: 0,
  flakyLinkMs: 0,
  stallMs: 0,
  clockMs: 0,
  garbageMs: 0,
  replayMs: 0,
  inventedNodesMs: 0,
  forgeryMs: 0,
  reflectionMs: 0,
  madeUpNodesMs: 0,
};

function drawFaults(dice: Dice, liar: Dice, gossipIntervalMs: number): GossipFaultIntervals {
  const often = (probability: number, low: number, high: number): number =>
    dice.chance(probability) ? dice.uniform(low, high) * gossipIntervalMs : 0;
  return {
    crashMs: often(0.6, 5, 50),
    leaveMs: often(0.4, 10, 60),
    twoWayPartitionMs: often(0.5, 10, 60),
    oneWayPartitionMs: often(0.4, 10, 60),
    flakyLinkMs: often(0.3, 10, 40),
    stallMs: often(0.4, 5, 40),
    clockMs: often(0.4, 10, 60),
    garbageMs: often(0.5, 1, 10),
    replayMs: often(0.4, 1, 10),
    inventedNodesMs: often(0.3, 5, 40),
    forgeryMs: often(0.15, 20, 60),
    reflectionMs: often(0.3, 5, 40),
    // Drawn from its own dice, so that adding this fault did not change what old seeds do.
    madeUpNodesMs: liar.chance(0.15) ? liar.uniform(5, 40) * gossipIntervalMs : 0,
  };
}
