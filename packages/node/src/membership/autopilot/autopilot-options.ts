import type { NumberOptions } from "@caucus/base";

/** How long a leader waits before it changes the membership of its cluster, all in ms. */
export interface AutopilotConfig {
  /**
   * How long the holder of a label must be silent before a node with another key may take the label
   * over. Default 10,000.
   */
  readonly replaceAfterMs: number;
  /**
   * A voter that neither gossip nor Raft has heard from for this long is replaced by a spare
   * learner. Default 300,000.
   */
  readonly deadVoterAfterMs: number;
  /** How long the voters must be unchanged before autopilot changes them. Default 10,000. */
  readonly settleMs: number;
}

const DAY_MS = 86_400_000;

/** Default and range of each number. */
export const AUTOPILOT_OPTIONS: NumberOptions<AutopilotConfig> = {
  replaceAfterMs: { default: 10_000, max: DAY_MS, unit: "ms" },
  deadVoterAfterMs: { default: 300_000, max: 30 * DAY_MS, unit: "ms" },
  settleMs: { default: 10_000, min: 0, max: 3_600_000, unit: "ms" },
};

export interface AutopilotLimits extends AutopilotConfig {
  /** A member heard from within this time, in ms, counts as reachable. */
  readonly reachableMs: number;
}

/** The limits that apply to a node that is asking to join. */
export type JoinLimits = Pick<AutopilotLimits, "reachableMs" | "replaceAfterMs">;
