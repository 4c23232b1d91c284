/** What the state of the members means. */
import type { ClusterView, MemberReport, MemberView } from "@caucus/client";
import { counted } from "../parts/words.ts";

export interface Member extends MemberView {
  readonly answers: boolean;
  /** Undefined if it does not answer. */
  readonly report: MemberReport["report"];
}

export function membersOf(cluster: ClusterView, reports: readonly MemberReport[]): Member[] {
  return cluster.members.map((member) => {
    const { answers = false, report } = reports.find(({ id }) => id === member.id) ?? {};
    return { ...member, answers, report };
  });
}

/** How many more voters may fail; negative if too few answer already. */
export function spareVoters(members: readonly Pick<Member, "answers" | "role">[]): number {
  const voters = members.filter(({ role }) => role === "voter");
  return voters.filter(({ answers }) => answers).length - (Math.floor(voters.length / 2) + 1);
}

/** What this node can tell about the voters. One that is cut off can't know whether the others go on. */
export function standingText(cluster: ClusterView, members: readonly Member[]): string {
  const spare = spareVoters(members);
  if (spare >= 0) return toleranceText(members);
  const voters = members.filter(({ role }) => role === "voter");
  const reached = voters.filter(({ answers }) => answers).length;
  return cluster.leader === undefined
    ? `This node reaches ${reached} of ${voters.length} voters, and needs ${reached - spare}. The others may still work without it.`
    : `Only ${reached} of ${voters.length} voters responded to this node in time, but it still knows a leader.`;
}

export function toleranceText(members: readonly Pick<Member, "answers" | "role">[]): string {
  const spare = spareVoters(members);
  if (spare < 0)
    return `Writes would stop until ${counted(-spare, "more voter responds", "more voters respond")}.`;
  return spare === 0
    ? "The next failure of a voter stops writes."
    : `The cluster survives ${counted(spare, "more failure")}.`;
}

export interface Verdict {
  readonly tone: "good" | "warn" | "bad";
  readonly title: string;
}

export function verdictOf(
  cluster: ClusterView,
  members: readonly Member[],
  findings: readonly string[],
): Verdict {
  if (cluster.clusterId === undefined) return { tone: "warn", title: "No cluster yet" };
  if (cluster.leader === undefined)
    return { tone: "bad", title: spareVoters(members) < 0 ? "No quorum in reach" : "No leader" };
  if (members.some(({ answers }) => !answers)) return { tone: "warn", title: "Degraded" };
  return findings.length > 0
    ? { tone: "warn", title: "Working, with warnings" }
    : { tone: "good", title: "Healthy" };
}

/** Each once, and with the nodes that say it unless all do. */
export function findingsOf(members: readonly Member[], general: readonly string[]): string[] {
  const sayers = new Map<string, number[]>();
  for (const { id, report } of members) {
    for (const text of report?.warnings ?? []) sayers.set(text, [...(sayers.get(text) ?? []), id]);
  }
  const own = [...sayers].map(([text, ids]) =>
    ids.length === members.length ? text : `node ${ids.join(", ")}: ${text}`,
  );
  return [...new Set([...general.filter((text) => !sayers.has(text)), ...own])];
}
