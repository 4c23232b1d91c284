/** One bug for each rule about zones, standbys and leaders that limp. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const node = patchesOf("node");
const PROMOTER = "membership/autopilot/promoter";
const RULES = "upkeep/leadership/hand-over-rules";
const MONITOR = "upkeep/leadership/leader-monitor";

export const AUTOPILOT_MUTANTS: readonly Mutant[] = [
  mutant(
    "voters grow in one zone",
    node(PROMOTER, ".isWorse(after))", ".isWorse(after) && false)"),
  ),
  mutant(
    "any spare replaces a dead voter",
    node(PROMOTER, "limits, staying, 1)", "limits, [], 1)"),
  ),
  mutant("bad spread stays", node(PROMOTER, "decideSpread(state, limits) ??", "")),
  mutant(
    "dead voter removed although its zone is needed",
    node(PROMOTER, "demotion && neededLearners", "false && neededLearners"),
  ),
  mutant(
    "every dead voter is kept",
    node(PROMOTER, "&& neededLearners(demotion.change, state).includes(voter.key)", ""),
  ),
  mutant(
    "voters outgrow a zone that is away",
    node("membership/autopilot/zone-rules", "after.length > voters.length", "false"),
  ),
  mutant("demoted voter stays for ever", node(PROMOTER, "demoted !== undefined &&", "false &&")),
  mutant(
    "demoted voter gets no time to return",
    node(PROMOTER, "state.votersSinceMs >= limits.deadVoterAfterMs &&", ""),
  ),
  mutant(
    "dead spare taken for a demoted voter",
    node("membership/autopilot/leader-observer", "this.#spares.has(key) || isLive", "isLive"),
  ),
  mutant("standby promoted", node(PROMOTER, "&& !isStandby(state, key)", "")),
  mutant(
    "standby founds a cluster",
    node("membership/bootstrap/bootstrap-rules", "identity?.placement?.isStandby !== true", "true"),
  ),
  mutant("stalls taken for load", node(RULES, "Math.min(1, processorShare)", "1")),
  mutant("distance passed over", node(RULES, "Math.min(1, processorShare) * waitedMs", "leastMs")),
  mutant("busy leader hands over", node(RULES, "(majorityMs + loadMs)", "majorityMs")),
  mutant("hand-over among equals", node(RULES, "(majorityMs + loadMs)", "loadMs")),
  mutant("hand-over at the first slow moment", node(MONITOR, "< LIMPING_MS_MIN", "< 0")),
  mutant(
    "hand-over during a long entry",
    node(MONITOR, "|| raft.driver.isApplyingLongEntry()", ""),
  ),
  mutant("hand-over to a wrong clock", node(MONITOR, "clocks.errorMs === 0", "true")),
  mutant(
    "hand-over to a slow disk",
    node(MONITOR, "view?.paces.get(key)?.isFit && !this.#lags(key, ownMs)", "true"),
  ),
  mutant("operator's transfer undone", node(MONITOR, "chosenTerm ?? this.#chosenTerm", "0")),
  mutant("hand-over against the policy", node(MONITOR, "!readHandOver(state)", "false")),
  mutant(
    "whole pause after a hand-over that has helped",
    node(MONITOR, "? 1 : LATER_LEADER_PAUSE_SHARE", "? 1 : 1"),
  ),
  mutant("short pause for the successor", node(MONITOR, "=== this.#last.term", "=== 0")),
  mutant("pause between hand-overs stays", node(RULES, "doublings + 1", "0")),
];
