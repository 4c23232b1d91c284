/** What each member says about itself, for those who want to see them all at once. */

import { type Configuration, EMPTY_CONFIGURATION } from "@caucus/raft";
import { askMember } from "../admin/ask-member.ts";
import type { TrafficQuery } from "../api/load-reports.ts";
import type { MemberEvent, MemberReport, MemberSurvey } from "../api/member-report.ts";
import type { MemberContext } from "../upkeep/member-job.ts";

const EVENTS_MAX = 32;
/** A person is waiting, and a member that takes longer is in trouble anyway. */
const ANSWER_MS_MAX = 1_000;

/** The elections and the changes of members that this process has seen. */
export class MemberEvents {
  #events: readonly MemberEvent[] = [];
  #term = 0;
  #configuration: Configuration = EMPTY_CONFIGURATION;

  /** Newest last. */
  get all(): readonly MemberEvent[] {
    return this.#events;
  }

  note(term: number, leader: number | undefined, configuration: Configuration, atMs: number): void {
    const texts: string[] = [];
    if (leader !== undefined && term > this.#term) {
      this.#term = term;
      texts.push(`node ${leader} leads in term ${term}`);
    }
    const before = this.#configuration;
    this.#configuration = configuration;
    // A node that joins learns of the others, which is no change of the cluster.
    if (before !== configuration && before.members.length > 0) {
      texts.push(...changesOf(rolesOf(before), rolesOf(configuration)));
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
