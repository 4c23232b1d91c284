/** What each member says about itself, for those who want to see them all at once. */

import {
  type Configuration,
  EMPTY_CONFIGURATION,
  type MemberKey,
  memberOf,
  type RaftView,
} from "@caucus/raft";
import { askMember } from "../admin/ask-member.ts";
import type { TrafficQuery } from "../api/load-reports.ts";
import type { MemberEvent, MemberReport, MemberSurvey } from "../api/member-report.ts";
import type { MemberContext } from "../upkeep/member-job.ts";

const EVENTS_MAX = 32;
/** A person is waiting, and a member that takes longer is in trouble anyway. */
const ANSWER_MS_MAX = 1_000;

type View = Pick<RaftView, "commitIndex" | "configuration" | "leader" | "term" | "vote">;

/**
 * The elections and the changes of members that this process has seen happen. What it learns afterwards,
 * as when it joins or returns, it can't date. A majority of the voters has seen each of them.
 */
export class MemberEvents {
  readonly #self: MemberKey;
  #events: readonly MemberEvent[] = [];
  /** The latest term that was noted, or else the one in which this process began. */
  #term: number | undefined;
  #logged: View["configuration"] = { index: 0, configuration: EMPTY_CONFIGURATION };

  constructor(self: MemberKey) {
    this.#self = self;
  }

  /** Newest last. */
  get all(): readonly MemberEvent[] {
    return this.#events;
  }

  note({ commitIndex, configuration: logged, leader, term, vote }: View, atMs: number): void {
    const texts: string[] = [];
    const { configuration, index } = logged;
    this.#term ??= term;
    const elected = vote !== undefined && vote === leader && memberOf(configuration, vote);
    if (elected && term > this.#term) {
      this.#term = term;
      texts.push(`node ${elected.label} leads in term ${term}`);
    }
    const before = this.#logged;
    this.#logged = logged;
    // A change that is not committed yet is under way. One that leaves the log is being undone.
    const isNew = index > commitIndex || index < before.index;
    // A node that joins learns of the others, which is no change of the cluster.
    if (isNew && memberOf(before.configuration, this.#self) !== undefined) {
      texts.push(...changesOf(rolesOf(before.configuration), rolesOf(configuration)));
    }
    if (texts.length === 0) return;
    this.#events = [
      ...this.#events,
      ...texts.map((text) => ({ atMs: Math.floor(atMs), text })),
    ].slice(-EVENTS_MAX);
  }
}

type Roles = ReadonlyMap<number, string>;

function rolesOf({ members, voters }: Configuration): Roles {
  return new Map(
    members.map(({ key, label }) => [label, voters.includes(key) ? "voter" : "learner"]),
  );
}

function* changesOf(before: Roles, after: Roles): Generator<string> {
  for (const [label, role] of after) {
    if (before.get(label) !== role) yield `node ${label} has become a ${role}`;
  }
  for (const label of before.keys()) if (!after.has(label)) yield `node ${label} has been removed`;
}

type Surveyor = Pick<MemberContext, "calls" | "raft" | "self"> & {
  readonly report: (traffic?: TrafficQuery) => MemberReport;
};

export function surveyMembers(
  { calls, raft, report, self }: Surveyor,
  traffic?: TrafficQuery,
): Promise<MemberSurvey[]> {
  const limits = { beginWithinMs: ANSWER_MS_MAX, timeoutMs: ANSWER_MS_MAX };
  const surveys = raft.configuration().members.map(async (member): Promise<MemberSurvey> => {
    const { key, label } = member;
    if (key === self.key) return { label, report: report(traffic) };
    try {
      const { result } = await askMember(calls, member, "report-member", { key, traffic }, limits);
      return { label, report: result };
    } catch {
      return { label, report: undefined };
    }
  });
  return Promise.all(surveys);
}
