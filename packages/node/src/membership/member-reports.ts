/** What each member says about itself, for those who want to see them all at once. */
import { CaucusError } from "@caucus/base";
import type { Configuration } from "@caucus/raft";
import { askMember } from "../admin/ask-member.ts";
import type { MemberEvent, MemberReport, MemberSurvey } from "../api/member-report.ts";
import type { MemberContext } from "../upkeep/member-job.ts";

const EVENTS_MAX = 32;
/** A person is waiting, and a member that takes longer is in trouble anyway. */
const ANSWER_MS_MAX = 1_000;

/** The elections and the changes of members that this process has seen. */
export class MemberEvents {
  #events: readonly MemberEvent[] = [];
  #term = 0;
  #roles: ReadonlyMap<number, string> | undefined;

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
    const { members, voters } = configuration;
    const roles = new Map(
      members.map(({ key, label }) => [label, voters.includes(key) ? "voter" : "learner"]),
    );
    // A node that joins learns of the others, which is no change of the cluster.
    const before = this.#roles?.size ? this.#roles : roles;
    for (const [label, role] of roles) {
      if (before.get(label) !== role) texts.push(`node ${label} has become a ${role}`);
    }
    for (const label of before.keys())
      if (!roles.has(label)) texts.push(`node ${label} has been removed`);
    this.#roles = roles;
    if (texts.length === 0) return;
    this.#events = [
      ...this.#events,
      ...texts.map((text) => ({ atMs: Math.floor(atMs), text })),
    ].slice(-EVENTS_MAX);
  }
}

type Surveyor = Pick<MemberContext, "calls" | "raft" | "self"> & {
  readonly report: () => MemberReport;
};

export function surveyMembers({ calls, raft, report, self }: Surveyor): Promise<MemberSurvey[]> {
  const limits = { beginWithinMs: ANSWER_MS_MAX, timeoutMs: ANSWER_MS_MAX };
  const surveys = raft.configuration().members.map(async (member): Promise<MemberSurvey> => {
    const { key, label } = member;
    if (key === self.key) return { label, answers: true, report: report() };
    try {
      const { result } = await askMember(calls, member, "report-member", { key }, limits);
      return { label, answers: true, report: result };
    } catch (thrown) {
      // That is how a release without reports answers.
      return {
        label,
        answers: /method must be one of/.test(CaucusError.from(thrown).message),
        report: undefined,
      };
    }
  });
  return Promise.all(surveys);
}
