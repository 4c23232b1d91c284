/** Decides which revisions the members compare, and what their hashes say. Pure. */

import type { RevisionSpan } from "@caucus/kv";
import { type Configuration, type MemberKey, memberOf } from "@caucus/raft";
import type { MemberHash } from "../../admin/admin-reports.ts";

const ADVICE = 'see "Members with different data" in docs/operating/troubleshooting.md';

/** Members whose data differs from that of others. */
export interface Difference {
  readonly suspects: readonly MemberKey[];
  /** Whether most members agree. If not, all are suspects, because nobody knows who is right. */
  readonly hasMajority: boolean;
  readonly message: string;
}

/**
 * Returns the span to compare next. `advanced`: by how many revisions the compaction has advanced
 * since the last comparison began. The span begins where it will then be next time, so that it
 * doesn't overtake the members while they compute the hash. The latest revision always remains
 * readable for some minutes, unless a client compacts it.
 */
export function nextSpan({ latest, oldest }: RevisionSpan, advanced: number): RevisionSpan {
  return { oldest: Math.min(oldest + advanced, latest), latest };
}

/**
 * N91: tells which members differ in this span, and what to do about it. Returns undefined if all
 * hashes are the same.
 */
export function findDifference(
  { latest, oldest }: RevisionSpan,
  hashes: readonly MemberHash[],
  configuration: Configuration,
): Difference | undefined {
  const byHash = new Map<number, MemberKey[]>();
  for (const { hash, key } of hashes) byHash.set(hash, [...(byHash.get(hash) ?? []), key]);
  if (byHash.size < 2) return undefined;
  const all = hashes.map(({ key }) => key);
  const agreeing = [...byHash.values()].find((keys) => 2 * keys.length > all.length);
  const where = `in revisions ${oldest} to ${latest}`;
  if (agreeing === undefined) {
    const message = `the data of ${nodes(all, configuration)} differs ${where}, and no majority shows which is right: ${ADVICE}`;
    return { suspects: all, hasMajority: false, message };
  }
  const suspects = all.filter((key) => !agreeing.includes(key));
  const message = `the data of ${nodes(suspects, configuration)} differs from that of ${nodes(agreeing, configuration)} ${where}: ${ADVICE}`;
  return { suspects, hasMajority: true, message };
}

/** N94: whether a majority of all voters has reported one hash, and this member another. */
export function isOutvoted(
  self: MemberKey,
  hashes: readonly MemberHash[],
  { outgoing, voters }: Configuration,
): boolean {
  const own = hashes.find(({ key }) => key === self)?.hash;
  const isMajority = (among: readonly MemberKey[], hash: number): boolean =>
    2 * hashes.filter((each) => each.hash === hash && among.includes(each.key)).length >
    among.length;
  const outvotes = ({ hash }: MemberHash): boolean =>
    hash !== own &&
    isMajority(voters, hash) &&
    (outgoing.length === 0 || isMajority(outgoing, hash));
  return own !== undefined && hashes.some(outvotes);
}

/** The message of a member that can't compute its hash. */
export function describeDamage(problem: string): string {
  return `the data of this node is damaged (${problem}): ${ADVICE}`;
}

function nodes(keys: readonly MemberKey[], configuration: Configuration): string {
  const labels = keys.map((key) => memberOf(configuration, key)?.label ?? 0).sort((a, b) => a - b);
  return `${labels.length === 1 ? "node" : "nodes"} ${labels.join(", ")}`;
}
