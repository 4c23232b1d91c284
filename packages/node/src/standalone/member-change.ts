/** N311: what the leader of `startRaft` makes of `promote` and `remove`. Pure. */
import type { MemberKey, MembershipChange, RaftStatus } from "@caucus/raft";

export type ChangeKind = "promote" | "remove";

export type MemberChangePlan =
  | { readonly kind: "change"; readonly change: MembershipChange }
  /** The members are already as wanted. */
  | { readonly kind: "done" }
  | { readonly kind: "wait"; readonly reason: string };

/** A member counts as down, or as behind, after `limitMs`. */
export function planMemberChange(
  kind: ChangeKind,
  key: MemberKey,
  { configuration, isConfigurationCommitted, peers }: RaftStatus,
  leader: MemberKey,
  limitMs: number,
): MemberChangePlan {
  const { learners, members, outgoing, voters } = configuration;
  const keepsUp = (member: MemberKey): boolean => {
    const peer = peers.find((each) => each.key === member);
    if (member === leader) return true;
    return peer?.hasAnswered === true && Math.max(peer.lagMs, peer.lastContactMs) <= limitMs;
  };
  const without = (keys: readonly MemberKey[]): MemberKey[] => keys.filter((each) => each !== key);
  if (!isConfigurationCommitted || outgoing.length > 0)
    return { kind: "wait", reason: "the members are being changed" };
  if (kind === "promote") {
    if (voters.includes(key)) return { kind: "done" };
    // A voter that is down or far behind could cost the cluster its majority.
    if (!keepsUp(key)) return { kind: "wait", reason: "the learner is down, or has not caught up" };
    const change = { voters: [...voters, key], learners: without(learners), members };
    return { kind: "change", change };
  }
  const others = members.filter((member) => member.key !== key);
  if (others.length === members.length) return { kind: "done" };
  const remaining = without(voters);
  // A change that has begun can't be taken back, and would block all writes until they return.
  if (2 * remaining.filter(keepsUp).length <= remaining.length)
    return { kind: "wait", reason: "too many of the remaining voters are down or behind" };
  const change = { voters: remaining, learners: without(learners), members: others };
  return { kind: "change", change };
}
