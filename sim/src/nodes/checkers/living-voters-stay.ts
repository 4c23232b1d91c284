import { memberOf } from "@caucus/raft";
import type { Report } from "../../kernel/violation.ts";
import { differenceOf, isStale, labelIn } from "./difference.ts";
import type { NodesChecker } from "./nodes-checker.ts";

export interface SilenceLimits {
  /** A voter heard from within this time is alive. */
  readonly reachableMs: number;
  /**
   * A voter that has been silent for less than this is not replaced by a node with another label.
   */
  readonly replaceDeadAfterMs: number;
  /** With zones, a live voter may become a learner (N271). */
  readonly hasZones?: boolean;
}

/**
 * N10, N33: Autopilot drops a voter only if it is silent. A brief silence is enough if a learner
 * with the voter's own label takes its place. If a node with another label replaces the voter, the
 * silence must be long, and the voter must be silent in gossip as well.
 */
export function livingVotersStay(report: Report, limits: SilenceLimits): NodesChecker {
  return {
    proposing(proposal) {
      const { change, configuration, label, reason } = proposal;
      if (reason === undefined || isStale(proposal)) return;
      const { votersAdded, votersDropped } = differenceOf(configuration, change);
      for (const key of votersDropped) {
        if (limits.hasZones && change.learners.includes(key)) continue;
        const name = memberOf(configuration, key)?.label;
        const isReplacement = votersAdded.some((other) => labelIn(change, other) === name);
        const neededMs = isReplacement ? limits.reachableMs : limits.replaceDeadAfterMs;
        const silentMs = proposal.silenceOf(key);
        if (silentMs < neededMs) {
          report(
            `node ${label} drops voter ${name}, heard ${Math.round(silentMs)} ms ago: ${reason}`,
          );
        }
        if (!isReplacement && proposal.isLiveInGossip(key)) {
          report(`node ${label} drops voter ${name}, which is live in gossip: ${reason}`);
        }
      }
    },
  };
}
