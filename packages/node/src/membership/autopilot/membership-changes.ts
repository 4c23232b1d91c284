/**
 * Builds the changes of membership that autopilot and operators make, and commits them through Raft.
 */

import type { Clock, Logger } from "@caucus/base";
import {
  type ChangeOutcome,
  type Configuration,
  type LogIndex,
  type Member,
  type MemberKey,
  type MembershipChange,
  memberOf,
} from "@caucus/raft";
import type { MembershipDecision } from "../../api/cluster-administration.ts";
import { changeError } from "../../api/refusals.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";

/** Timeout of a membership change, in ms. */
export const CHANGE_TIMEOUT_MS = 10_000;

/** A change that autopilot has decided to make. */
export interface DecidedChange {
  readonly change: MembershipChange;
  /** What the change does, as a short sentence. */
  readonly summary: string;
  readonly reason: string;
}

type CommitParts = Pick<MemberContext, "clock" | "raft">;

/** Commits one change. Resolves within `CHANGE_TIMEOUT_MS`. */
export function commitChange(
  { clock, raft }: CommitParts,
  change: MembershipChange,
): Promise<ChangeOutcome> {
  const deadlineMs = clock.monotonicMs() + CHANGE_TIMEOUT_MS;
  return new Promise((resolve) => raft.driver.changeMembership(change, deadlineMs, resolve));
}

/** Commits what autopilot has decided, and records the decision and any failure (N35). */
export async function commitDecision(
  parts: CommitParts & { readonly decisions: DecisionLog },
  { change, reason, summary }: DecidedChange,
): Promise<ChangeOutcome> {
  const { decisions } = parts;
  decisions.record(summary, reason);
  const outcome = await commitChange(parts, change);
  if (outcome.kind !== "changed") {
    decisions.record(`failed: ${summary}`, changeError(outcome).message);
  }
  return outcome;
}

/** For logs and messages: `node 2 at 127.0.0.1:10002 (key 1f…)`. */
export function describeMember(member: Member): string {
  return `node ${member.label} at ${member.rpcAddress} (key ${member.key.slice(0, 8)}…)`;
}

/** Adds `member` as a learner. It replaces any learner with the same label. */
export function addLearner(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  member: Member,
): MembershipChange {
  const learners = configuration.learners.filter(
    (key) => memberOf(configuration, key)?.label !== member.label,
  );
  return changeTo(
    configuration,
    expectedConfigurationIndex,
    configuration.voters,
    [...learners, member.key],
    member,
  );
}

export function dropLearner(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  dropped: MemberKey,
): MembershipChange {
  const learners = configuration.learners.filter((key) => key !== dropped);
  return changeTo(configuration, expectedConfigurationIndex, configuration.voters, learners);
}

/** Keeps the voters and learners, but records new addresses for `member`. */
export function recordMember(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  member: Member,
): MembershipChange {
  const { voters, learners } = configuration;
  return changeTo(configuration, expectedConfigurationIndex, voters, learners, member);
}

/** Promotes learners to voters and drops other voters, in one change. */
export function promote(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  promoted: readonly MemberKey[],
  dropped: readonly MemberKey[],
): MembershipChange {
  return changeTo(
    configuration,
    expectedConfigurationIndex,
    [...configuration.voters.filter((key) => !dropped.includes(key)), ...promoted],
    configuration.learners.filter((key) => !promoted.includes(key)),
  );
}

/** Makes a voter a learner, and promotes others in the same change. */
export function demote(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  demoted: MemberKey,
  promoted: readonly MemberKey[],
): MembershipChange {
  const { learners, voters } = promote(configuration, expectedConfigurationIndex, promoted, [
    demoted,
  ]);
  return changeTo(configuration, expectedConfigurationIndex, voters, [...learners, demoted]);
}

function changeTo(
  configuration: Configuration,
  expectedConfigurationIndex: LogIndex,
  voters: readonly MemberKey[],
  learners: readonly MemberKey[],
  updated?: Member,
): MembershipChange {
  const named = new Set([...voters, ...learners]);
  const members = configuration.members.filter(
    (member) => named.has(member.key) && member.key !== updated?.key,
  );
  return {
    voters,
    learners,
    members: updated === undefined ? members : [...members, updated],
    expectedConfigurationIndex,
  };
}

/** Maximum number of decisions to keep. The oldest is dropped first. */
const DECISIONS_MAX = 32;

/** N35: logs every membership decision with its reason, and keeps the latest ones. */
export class DecisionLog {
  /** Decisions so far, including dropped ones. */
  count = 0;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #decisions: MembershipDecision[] = [];

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Newest last. */
  get decisions(): readonly MembershipDecision[] {
    return [...this.#decisions];
  }

  record(decision: string, reason: string): void {
    this.#logger.info("changing the membership", { decision, reason });
    this.count += 1;
    this.#decisions.push({ timeMs: this.#clock.wallMs(), decision, reason });
    if (this.#decisions.length > DECISIONS_MAX) this.#decisions.shift();
  }
}
