import type { NumberOptions } from "@caucus/base";

/** How long a leader waits before it changes the membership of its cluster, all in ms. {@link AUTOPILOT_OPTIONS} describes each. */
export interface AutopilotConfig {
  readonly replaceAfterMs: number;
  readonly deadVoterAfterMs: number;
  readonly settleMs: number;
}

const DAY_MS = 86_400_000;

/** Default, range and help of each number. Each is a flag of `caucus node`. */
export const AUTOPILOT_OPTIONS: NumberOptions<AutopilotConfig, keyof AutopilotConfig> = {
  replaceAfterMs: {
    default: 10_000,
    max: DAY_MS,
    unit: "ms",
    doc: "How long the leader must not have heard from a member before a node with an empty disk can take over its node id.",
  },
  deadVoterAfterMs: {
    default: 300_000,
    max: 30 * DAY_MS,
    unit: "ms",
    doc: "How long a voter must be silent, in gossip and in Raft, before automatic membership replaces it with a learner.",
  },
  settleMs: {
    default: 10_000,
    min: 0,
    max: 3_600_000,
    unit: "ms",
    doc: "The minimum time between two automatic changes of the voters.",
  },
};

export interface AutopilotLimits extends AutopilotConfig {
  /** A member heard from within this time, in ms, counts as reachable. */
  readonly reachableMs: number;
}

/** The limits that apply to a node that is asking to join. */
export type JoinLimits = Pick<AutopilotLimits, "reachableMs" | "replaceAfterMs">;
