/**
 * Decides which learners become voters, and which voters they replace (docs/design/membership.md). Pure:
 * it looks at one `AutopilotState`, and `Autopilot` carries out the decision. Every change names
 * the configuration that it is based on, so the Raft core refuses a decision that is out of date.
 *
 * N10: a learner with the label of a silent voter replaces it.
 * N33: a voter that neither gossip nor Raft has heard from for a long time is replaced by a spare
 * learner. N276: it stays a learner while the spread over zones needs it.
 * N271, N272: a voter that has become a standby, or whose zone has too many, makes way for a spare.
 * N11: otherwise, the number of voters grows 1 → 3 → 5.
 * N34: voters change only while quorums of both the old and the new voters are responding.
 */
import { deadKeptMs } from "@caucus/kv";
import {
  type Configuration,
  isJoint,
  isVoter,
  MEMBERS_MAX,
  type Member,
  type MemberKey,
  memberOf,
} from "@caucus/raft";
import type { AutopilotLimits } from "./autopilot-options.ts";
import { type AutopilotState, answersNow, awayMs, objectionToVoters } from "./autopilot-state.ts";
import {
  type DecidedChange,
  demote,
  describeMember,
  dropLearner,
  promote,
} from "./membership-changes.ts";
import { neededLearners, Spread } from "./zone-rules.ts";

/** Autopilot adds no voters beyond this number, but an operator may. */
const VOTERS_MAX = 5;

/** The change to make now; undefined if there is none. */
export function decideVoters(
  state: AutopilotState,
  limits: AutopilotLimits,
): DecidedChange | undefined {
  if (!state.isSettled || isJoint(state.configuration)) return undefined;
  if (state.votersSinceMs < limits.settleMs) return undefined;
  return (
    decideReplacement(state, limits) ??
    decideDeadVoter(state, limits) ??
    decideStandby(state, limits) ??
    decideSpread(state, limits) ??
    decideGrowth(state, limits)
  );
}

/** If membership is automatic, removes a dead learner: a demoted voter, or any if the cluster is nearly full. */
export function decideDeadLearner(
  state: AutopilotState,
  limits: AutopilotLimits,
): DecidedChange | undefined {
  const { configuration, configurationIndex, policy } = state;
  const { learners, members } = configuration;
  if (!policy.automatic || !state.isSettled || isJoint(configuration)) return undefined;
  const kept = keptLearners(state, limits);
  const dead = members
    .filter(({ key, label }) => learners.includes(key) && !policy.paused.includes(label))
    .filter(({ key }) => unseenMs(state, key) > limits.deadVoterAfterMs && !kept.includes(key))
    .sort((a, b) => unseenMs(state, b.key) - unseenMs(state, a.key));
  const removal = (member: Member, why: string): DecidedChange => ({
    change: dropLearner(configuration, configurationIndex, member.key),
    summary: `${describeMember(member)} is removed`,
    reason: `${why}, and neither gossip nor Raft has heard from this learner for ${Math.round(unseenMs(state, member.key))} ms`,
  });
  // N277: the members of a zone return one by one, so the first must not cost the others their membership.
  const demoted = dead.find(({ key }) => state.demoted?.has(key));
  if (
    demoted !== undefined &&
    state.votersSinceMs >= limits.deadVoterAfterMs &&
    new Spread(state, limits.reachableMs).criticalZones().length === 0
  )
    return removal(demoted, "other members have restored the spread over zones");
  // N240: near the limit of members, the learner that has been dead longest goes.
  const [longest] = dead;
  if (longest && unseenMs(state, longest.key) > deadKeptMs([members.length, MEMBERS_MAX]))
    return removal(longest, `the cluster has ${members.length} of at most ${MEMBERS_MAX} members`);
  return undefined;
}

/** Sentences about the dead learners that are kept for their zones. */
export function explainKept(state: AutopilotState, limits: AutopilotLimits): readonly string[] {
  return keptLearners(state, limits).map(
    (key) => `node ${labelOf(state, key)} is a learner: ${whyKept(state, key)}`,
  );
}

function whyKept({ placements }: AutopilotState, key: MemberKey): string {
  const zone = placements.get(key)?.zone;
  const needed = zone ? `zone ${zone}` : "a member without a zone";
  return `it does not answer, and is kept because the voters need ${needed}. Start it or another member there, since no state level can rise without it`;
}

/**
 * N276: the dead learners that the spread needs, demoted voters first. There are few of them, so that a
 * zone whose members come and go can't fill the cluster and lock its next member out.
 */
function keptLearners(state: AutopilotState, limits: AutopilotLimits): readonly MemberKey[] {
  const isDemoted = (key: MemberKey): number => Number(state.demoted?.has(key) === true);
  return neededLearners(state.configuration, state)
    .filter((key) => unseenMs(state, key) >= limits.deadVoterAfterMs)
    .sort((a, b) => isDemoted(b) - isDemoted(a) || unseenMs(state, a) - unseenMs(state, b))
    .slice(0, VOTERS_MAX);
}

/** Why a learner does not vote, as a sentence. */
export function explainLearner(
  state: AutopilotState,
  limits: AutopilotLimits,
  member: Member,
): string {
  const { configuration, policy } = state;
  const name = `node ${member.label} is a learner`;
  const replaced = heldBy(configuration, member);
  const voters = configuration.voters.length;
  if (isStandby(state, member.key)) return `${name}: it is a standby, which never votes`;
  if (!state.candidates.has(member.key)) {
    const isPaused = policy.paused.includes(member.label);
    return isPaused
      ? `${name}: an operator made it one, and autopilot leaves it alone until it is readmitted`
      : `${name}: automatic membership is off, and it was not told to join; promote it with caucus cluster promote ${member.label}`;
  }
  if (keptLearners(state, limits).includes(member.key))
    return `${name}: ${whyKept(state, member.key)}`;
  if (silentMs(state, member.key) >= limits.reachableMs) return `${name}: it does not answer`;
  if (!isReady(state, limits, member.key)) return `${name}: it has not yet caught up with the log`;
  if (replaced !== undefined) {
    return `${name}: it will replace the voter with its label, which has been silent for ${Math.round(silentMs(state, replaced.key))} ms`;
  }
  if (state.votersSinceMs < limits.settleMs) {
    return `${name}: the voters changed less than ${limits.settleMs} ms ago`;
  }
  const spare = isOutageEnding(state, limits)
    ? `it is a spare, and replaces no voter within ${limits.deadVoterAfterMs} ms of a member's return from an outage`
    : "it is a spare that replaces a voter after a long silence";
  if (voters >= VOTERS_MAX) {
    return `${name}: there are ${voters} voters, and more than ${VOTERS_MAX} would slow the cluster down; ${spare}`;
  }
  const grown = [
    ...configuration.voters,
    ...bestSpares(state, limits, configuration.voters, 1 + (voters % 2)),
  ];
  if (grown.length % 2 === 1 && new Spread(state, limits.reachableMs).isWorse(grown))
    return `${name}: with ${grown.length} voters, the cluster would survive fewer losses of a zone; ${spare}`;
  if (voters % 2 === 1) {
    return `${name}: ${voters + 1} voters tolerate no more failures than ${voters}; it becomes a voter together with the next learner; until then, ${spare}`;
  }
  return `${name}: if it were a voter, too few voters would be answering now`;
}

/** Replaces a silent voter with a learner that has the same label under a new key. */
function decideReplacement(
  state: AutopilotState,
  limits: AutopilotLimits,
): DecidedChange | undefined {
  const { configuration } = state;
  for (const member of readyLearners(state, limits)) {
    const replaced = heldBy(configuration, member);
    // As long as the old key answers, an operator must decide which node keeps the label.
    if (replaced === undefined || (awayMs(state, replaced.key) ?? Infinity) < limits.reachableMs)
      continue;
    const reason = `label ${member.label} has a new key, and the old one is silent`;
    const swap = decideSwap(state, limits, member, replaced, reason);
    if (swap !== undefined) return swap;
  }
  return undefined;
}

/**
 * If membership is automatic, replaces a dead voter with the spare that spreads the voters best,
 * or else has the lowest label. The voter that has been dead for the longest time is replaced first.
 */
function decideDeadVoter(
  state: AutopilotState,
  limits: AutopilotLimits,
): DecidedChange | undefined {
  const { configuration, policy } = state;
  if (!policy.automatic) return undefined;
  const dead = configuration.members
    .filter(({ key, label }) => isVoter(configuration, key) && !policy.paused.includes(label))
    .filter(({ key }) => unseenMs(state, key) >= limits.deadVoterAfterMs)
    .sort((a, b) => unseenMs(state, b.key) - unseenMs(state, a.key));
  for (const voter of dead) {
    const staying = configuration.voters.filter((key) => key !== voter.key);
    const spare = memberOf(configuration, bestSpares(state, limits, staying, 1)[0] ?? "");
    if (spare === undefined) return undefined;
    const reason =
      `neither gossip nor Raft has heard from node ${voter.label} for ` +
      `${Math.round(unseenMs(state, voter.key))} ms`;
    // A removed key can never return, and the voter's zone may be all that has failed.
    const demotion = decideDemotion(state, limits, voter.key, [spare.key], reason);
    if (demotion && neededLearners(demotion.change, state).includes(voter.key)) return demotion;
    if (isOutageEnding(state, limits)) continue;
    const swap = decideSwap(state, limits, spare, voter, reason);
    if (swap !== undefined) return swap;
  }
  return undefined;
}

/** N278: after an outage, machines start one by one, so the first must not cost the others their membership. */
function isOutageEnding({ returnSinceMs }: AutopilotState, limits: AutopilotLimits): boolean {
  return returnSinceMs !== undefined && returnSinceMs < limits.deadVoterAfterMs;
}

/** A voter that is restarted as a standby gives up its vote, unless it has the only one. */
function decideStandby(state: AutopilotState, limits: AutopilotLimits): DecidedChange | undefined {
  const { voters } = state.configuration;
  const standby = voters.find((key) => isStandby(state, key));
  if (standby === undefined) return undefined;
  const spares = bestSpares(
    state,
    limits,
    voters.filter((key) => key !== standby),
    1,
  );
  return decideDemotion(state, limits, standby, spares, "it is a standby");
}

function decideSpread(state: AutopilotState, limits: AutopilotLimits): DecidedChange | undefined {
  const spread = new Spread(state, limits.reachableMs);
  const spares = spareLearners(state, limits).map(({ key }) => key);
  const swap = spread.mending(spares, (key) => !state.policy.paused.includes(labelOf(state, key)));
  if (swap === undefined) return undefined;
  const [added, demoted] = swap;
  const reason = `zone ${spread.zoneOf(demoted)} has too many of the voters, and zone ${spread.zoneOf(added)} too few`;
  return decideDemotion(state, limits, demoted, [added], reason);
}

function decideDemotion(
  state: AutopilotState,
  limits: AutopilotLimits,
  demoted: MemberKey,
  promoted: readonly MemberKey[],
  reason: string,
): DecidedChange | undefined {
  const change = demote(state.configuration, state.configurationIndex, demoted, promoted);
  if (objectionToVoters(state, change.voters, limits.reachableMs) !== undefined) return undefined;
  const successor = promoted.map((key) => `, and node ${labelOf(state, key)} a voter`).join("");
  return {
    change,
    summary: `node ${labelOf(state, demoted)} becomes a learner${successor}`,
    reason,
  };
}

function decideSwap(
  state: AutopilotState,
  limits: AutopilotLimits,
  member: Member,
  replaced: Member,
  reason: string,
): DecidedChange | undefined {
  const { configuration, configurationIndex } = state;
  const after = [...configuration.voters.filter((key) => key !== replaced.key), member.key];
  if (objectionToVoters(state, after, limits.reachableMs) !== undefined) return undefined;
  return {
    change: promote(configuration, configurationIndex, [member.key], [replaced.key]),
    summary:
      `node ${member.label} (key ${member.key.slice(0, 8)}…) takes the place of node ` +
      `${replaced.label} (key ${replaced.key.slice(0, 8)}…)`,
    reason,
  };
}

/**
 * Adds two voters, or only one if an operator has made their number even.
 * Afterwards, the number is odd.
 */
function decideGrowth(state: AutopilotState, limits: AutopilotLimits): DecidedChange | undefined {
  const { configuration, configurationIndex } = state;
  const voters = configuration.voters.length;
  const missing = voters % 2 === 0 ? 1 : 2;
  if (voters + missing > VOTERS_MAX) return undefined;
  const keys = bestSpares(state, limits, configuration.voters, missing);
  if (keys.length < missing) return undefined;
  const after = [...configuration.voters, ...keys];
  if (objectionToVoters(state, after, limits.reachableMs) !== undefined) return undefined;
  if (new Spread(state, limits.reachableMs).isWorse(after)) return undefined;
  const labels = keys.map((key) => labelOf(state, key)).join(" and ");
  return {
    change: promote(configuration, configurationIndex, keys, []),
    summary: `${missing === 1 ? `node ${labels} becomes a voter` : `nodes ${labels} become voters`}, ${after.length} in all`,
    reason: `caught up, and ${after.length} voters tolerate the failure of ${(after.length - 1) / 2}`,
  };
}

/** Learners that may vote, are responding and have caught up, sorted by label. */
function readyLearners(state: AutopilotState, limits: AutopilotLimits): readonly Member[] {
  const { candidates, configuration } = state;
  return configuration.learners
    .filter((key) => candidates.has(key) && !isStandby(state, key) && isReady(state, limits, key))
    .flatMap((key) => memberOf(configuration, key) ?? [])
    .sort((a, b) => a.label - b.label);
}

/** Ready learners whose label no voter holds. */
function spareLearners(state: AutopilotState, limits: AutopilotLimits): readonly Member[] {
  return readyLearners(state, limits).filter(
    (member) => heldBy(state.configuration, member) === undefined,
  );
}

function bestSpares(
  state: AutopilotState,
  limits: AutopilotLimits,
  voters: readonly MemberKey[],
  count: number,
): readonly MemberKey[] {
  const spares = spareLearners(state, limits).map(({ key }) => key);
  return new Spread(state, limits.reachableMs).best(voters, spares, count);
}

function isStandby({ placements }: AutopilotState, key: MemberKey): boolean {
  return placements.get(key)?.isStandby === true;
}

function labelOf({ configuration }: AutopilotState, key: MemberKey): number {
  return memberOf(configuration, key)?.label ?? 0;
}

/** The voter that holds the learner's label under another key. */
function heldBy(configuration: Configuration, { key, label }: Member): Member | undefined {
  return configuration.members.find(
    (other) => other.label === label && other.key !== key && isVoter(configuration, other.key),
  );
}

/**
 * N41: whether the learner has caught up. This is measured in time, not in entries, because under
 * load some entries are always still on the way.
 */
function isReady(state: AutopilotState, limits: AutopilotLimits, key: MemberKey): boolean {
  const peer = state.peers.find((other) => other.key === key);
  return (
    peer?.isReplicating === true &&
    answersNow(state, key, limits.reachableMs) &&
    peer.lagMs < limits.reachableMs
  );
}

/** Milliseconds since the member was last reachable by Raft. */
function silentMs(state: AutopilotState, key: MemberKey): number {
  return state.peers.find((peer) => peer.key === key)?.silentMs ?? Number.POSITIVE_INFINITY;
}

/** Milliseconds since the member was last reachable by Raft or alive in gossip. */
function unseenMs(state: AutopilotState, key: MemberKey): number {
  const peer = state.peers.find((other) => other.key === key);
  return peer === undefined ? 0 : Math.min(peer.silentMs, peer.gossipSilentMs);
}
