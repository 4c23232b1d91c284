import type { MemberKey } from "@caucus/raft";

/** Whether more than half of the voters count. An empty set, such as no outgoing voters, needs none. */
export function hasMajority(
  voters: readonly MemberKey[],
  counts: (key: MemberKey) => boolean,
): boolean {
  return voters.length === 0 || 2 * voters.filter(counts).length > voters.length;
}
