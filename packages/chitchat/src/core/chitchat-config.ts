import { defaultsOf, type NumberOptions, type OptionProblems, type Partially } from "@caucus/base";

/** Settings of the gossip protocol. Times are in ms, sizes in bytes. */
export interface ChitchatConfig {
  /** Time from one round of gossip to the next. */
  readonly gossipIntervalMs: number;
  /** A node counts as dead when its silence exceeds this many times its mean heartbeat interval. */
  readonly phiThreshold: number;
  /** Number of recent heartbeat intervals from which the mean is calculated. */
  readonly samplingWindowSize: number;
  /** Longer intervals count as silence and are left out of the mean. */
  readonly maxIntervalMs: number;
  /** The mean starts as if five intervals of this length had been observed. */
  readonly initialIntervalMs: number;
  /** A dead node is no longer passed on after half of this time, and forgotten after all of it. */
  readonly deadNodeGraceMs: number;
  /**
   * Each node drops tombstones and expiring keys this long after it wrote or received them, by its
   * own clock.
   */
  readonly markedForDeletionGraceMs: number;
  /**
   * Size limit of a digest that lists all known nodes, at about 51 bytes each. Nodes that do not
   * fit are refused. Nodes of the Rust library stop gossiping when their digest exceeds 65,407
   * bytes, so the default is lower.
   */
  readonly digestBytesMax: number;
  /** Memory limit for the keys and values of one node, including tombstones. */
  readonly nodeStateBytesMax: number;
  /** Memory limit for the keys and values of all nodes together. */
  readonly clusterStateBytesMax: number;
  /**
   * Maximum number of forgotten nodes whose last heartbeat is kept, so that stale gossip does not
   * bring them back.
   */
  readonly forgottenNodesMax: number;
  /**
   * Share of each interval that may be spent on received datagrams, such as 0.5 for half. Further
   * datagrams are dropped and counted. Half of the remaining time is reserved for members, so that
   * a flood can't shut them out.
   */
  readonly receiveShareMax: number;
  /**
   * Whether to allow (and pass on) keys whose first character is not ASCII. One such key stops
   * every node of the Rust library that receives it.
   */
  readonly allowNonAsciiKeys: boolean;
}

export type ChitchatRuleOptions = Partially<ChitchatConfig>;

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const MIB = 1024 * 1024;

/** With a larger digest, a SynAck has no room for a delta. */
const DIGEST_BYTES_LIMIT = 64_000;

type Numbers = Omit<ChitchatConfig, "allowNonAsciiKeys">;

/** Default and range of each option, and the help of those that are flags of `caucus node`. */
export const CHITCHAT_OPTIONS: NumberOptions<
  Numbers,
  "phiThreshold" | "deadNodeGraceMs" | "markedForDeletionGraceMs"
> = {
  gossipIntervalMs: { default: 500, min: 10, max: 60_000, unit: "ms" },
  phiThreshold: {
    default: 8,
    min: 0.1,
    max: 1_000,
    mayBeFraction: true,
    doc: "The failure detector considers a node dead after a silence of about this many times its mean heartbeat interval.",
  },
  samplingWindowSize: 1_000,
  maxIntervalMs: 10_000,
  initialIntervalMs: 5_000,
  deadNodeGraceMs: {
    default: 24 * HOUR_MS,
    max: YEAR_MS,
    unit: "ms",
    doc: "How long to remember a dead node. Agents, and the earlier runs of a restarted node, are remembered for at most 15 minutes.",
  },
  markedForDeletionGraceMs: {
    default: 2 * HOUR_MS,
    max: YEAR_MS,
    unit: "ms",
    doc: "How long to keep the tombstone of a deleted gossip key. A node that was away for longer may miss the deletion. Use the same value on all nodes.",
  },
  digestBytesMax: { default: DIGEST_BYTES_LIMIT, max: DIGEST_BYTES_LIMIT, unit: "bytes" },
  nodeStateBytesMax: 16 * MIB,
  clusterStateBytesMax: 256 * MIB,
  forgottenNodesMax: 500,
  receiveShareMax: { default: 0.5, min: Number.MIN_VALUE, mayBeFraction: true },
};

export const CHITCHAT_DEFAULTS: ChitchatConfig = {
  ...defaultsOf(CHITCHAT_OPTIONS),
  allowNonAsciiKeys: false,
};

/** Fills in defaults, and adds all invalid options to `problems`. */
export function resolveChitchatConfig(
  options: ChitchatRuleOptions,
  problems: OptionProblems,
): ChitchatConfig {
  const { allowNonAsciiKeys = false, ...numbers } = options;
  if (typeof allowNonAsciiKeys !== "boolean") {
    problems.add("allowNonAsciiKeys", allowNonAsciiKeys, "true or false");
  }
  return { ...problems.numbers(CHITCHAT_OPTIONS, numbers), allowNonAsciiKeys };
}
