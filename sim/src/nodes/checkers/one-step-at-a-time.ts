import { memberOf } from "@caucus/raft";
import type { Report } from "../../kernel/violation.ts";
import { type Difference, differenceOf, isStale, labelIn } from "./difference.ts";
import type { NodesChecker, Proposal } from "./nodes-checker.ts";

/**
 * N32: Autopilot changes one thing at a time. It adds a learner (perhaps in place of another one
 * with the same label), makes one or two learners voters, replaces a voter by a learner, or updates
 * an address. Any other change shows that autopilot judged a configuration that is no longer in
 * force. With zones, it may also remove one demoted voter, which `failing-zones.ts` judges (N277).
 */
export function oneStepAtATime(report: Report, hasZones = false): NodesChecker {
  return {
    proposing(proposal) {
      if (proposal.reason === undefined || isStale(proposal)) return;
      const step = differenceOf(proposal.configuration, proposal.change);
      const { learnersAdded, learnersDropped, votersAdded, votersDropped } = step;
      const changes = Object.values(step).flat().length;
      if (hasZones && changes === 1 && learnersDropped.length === 1) return;
      const isGrowth = votersAdded.length <= 2 && votersDropped.length === 0;
      const isSwap = votersAdded.length === 1 && votersDropped.length === 1;
      const comes = learnersAdded.length <= 1 && sameLabels(proposal, step);
      const kinds = [votersAdded.length + votersDropped.length, learnersAdded.length];
      const isOne = kinds.filter((count) => count > 0).length <= 1;
      const dropsAlone = learnersDropped.length > 0 && learnersAdded.length === 0;
      if ((isGrowth || isSwap) && comes && isOne && !dropsAlone) return;
      report(`node ${proposal.label} proposes ${JSON.stringify(step)}: ${proposal.reason}`);
    },
  };
}

/** A learner is dropped only if another one with its label takes its place. */
function sameLabels({ change, configuration }: Proposal, step: Difference): boolean {
  const labels = step.learnersAdded.map((key) => labelIn(change, key));
  return step.learnersDropped.every((key) => labels.includes(memberOf(configuration, key)?.label));
}
