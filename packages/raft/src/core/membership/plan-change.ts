/**
 * Plans membership changes (Raft §6, joint consensus): computes the next configuration from the
 * current one and a request, or names the rule that the request breaks. Pure functions.
 */
import { encodeUtf8 } from "@caucus/base";
import {
  ADDRESS_BYTES_MAX,
  type Configuration,
  isVoter,
  MEMBERS_MAX,
  type Member,
  memberOf,
  REMOVED_KEYS_MAX,
} from "../configuration.ts";
import type { LogIndex } from "../identity.ts";
import { isIdentity, type MemberKey } from "../identity.ts";

export type PlannedChange =
  | { readonly kind: "planned"; readonly configuration: Configuration }
  | { readonly kind: "invalid"; readonly message: string };

/**
 * Returns the configuration to append for `change`: joint if the voters change, otherwise final.
 */
export function planChange(current: Configuration, change: MembershipChange): PlannedChange {
  const problem = firstProblem(current, change);
  if (problem !== undefined) return { kind: "invalid", message: problem };
  const outgoing = sameKeys(current.voters, change.voters) ? [] : current.voters;
  const known = new Map<MemberKey, Member>();
  for (const key of outgoing) known.set(key, memberOf(current, key) as Member);
  for (const member of change.members) known.set(member.key, { ...member });
  const removed = [...current.removed];
  for (const key of current.learners) {
    if (!known.has(key)) removed.push(key);
  }
  return {
    kind: "planned",
    configuration: {
      voters: [...change.voters],
      outgoing: [...outgoing],
      learners: change.learners.filter((key) => !outgoing.includes(key)),
      learnersNext: change.learners.filter((key) => outgoing.includes(key)),
      members: byLabel([...known.values()]),
      removed,
    },
  };
}

/** Returns the final configuration that ends a joint one. */
export function leaveJoint(joint: Configuration): Configuration {
  const learners = [...joint.learners, ...joint.learnersNext];
  const kept = new Set([...joint.voters, ...learners]);
  return {
    voters: joint.voters,
    outgoing: [],
    learners,
    learnersNext: [],
    members: joint.members.filter((member) => kept.has(member.key)),
    removed: [...joint.removed, ...joint.outgoing.filter((key) => !kept.has(key))],
  };
}

function firstProblem(current: Configuration, change: MembershipChange): string | undefined {
  for (const field of ["voters", "learners", "members"] as const)
    if (!Array.isArray(change?.[field])) return `${field} must be an array`;
  const wanted = [...change.voters, ...change.learners];
  if (change.voters.length === 0) return "voters must have at least one member";
  const joint = new Set([...wanted, ...current.voters]).size;
  if (joint > MEMBERS_MAX) {
    return `there must be at most ${MEMBERS_MAX} members, including the old voters, not ${joint}`;
  }
  if (new Set(wanted).size !== wanted.length) {
    return "voters and learners must not repeat a key";
  }
  if (change.members.length !== wanted.length) {
    return `members has ${change.members.length} keys, but voters and learners have ${wanted.length}`;
  }
  for (const key of wanted) {
    const member = change.members.find((candidate) => candidate?.key === key);
    if (member === undefined) return `members must have key ${key}, which is a voter or learner`;
    const problem = memberProblem(member);
    if (problem !== undefined) return problem;
    if (current.removed.includes(key)) {
      return `key ${key} was removed from the cluster and can't return`;
    }
  }
  // In the worst case, this change removes every current member once its joint phase ends.
  if (current.removed.length + current.members.length > REMOVED_KEYS_MAX) {
    return `${current.removed.length} members have been removed so far, and the limit is ${REMOVED_KEYS_MAX}`;
  }
  return labelProblem(current, change);
}

/** Checks that the member can be encoded. */
function memberProblem(member: Member): string | undefined {
  const { key, label } = member;
  if (!isIdentity(key)) return `key must be 32 lowercase hex digits, not ${key}`;
  if (!Number.isSafeInteger(label) || label < 1) {
    return `label must be a positive integer, not ${label}`;
  }
  for (const field of ["rpcAddress", "apiAddress"] as const) {
    if (typeof member[field] !== "string" || /\p{Surrogate}/u.test(member[field]))
      return `${field} of member ${label} must be a string that UTF-8 can encode`;
    const bytes = encodeUtf8(member[field]).length;
    if (bytes > ADDRESS_BYTES_MAX) {
      return `${field} of member ${label} must have at most ${ADDRESS_BYTES_MAX} bytes, not ${bytes}`;
    }
  }
  return undefined;
}

/**
 * Checks that labels are unique, except that a learner may share the label of
 * the voter it will replace.
 */
function labelProblem(current: Configuration, change: MembershipChange): string | undefined {
  const owners = new Map<number, MemberKey[]>();
  for (const member of change.members) {
    const keys = owners.get(member.label) ?? [];
    keys.push(member.key);
    owners.set(member.label, keys);
  }
  for (const [label, keys] of owners) {
    if (keys.length === 1) continue;
    const voters = keys.filter((key) => change.voters.includes(key));
    if (keys.length > 2 || voters.length !== 1 || !isVoter(current, voters[0] as MemberKey)) {
      return `label ${label} is used by ${keys.length} members`;
    }
  }
  return undefined;
}

function sameKeys(left: readonly MemberKey[], right: readonly MemberKey[]): boolean {
  return left.length === right.length && left.every((key) => right.includes(key));
}

function byLabel(members: Member[]): Member[] {
  return members.sort((left, right) => left.label - right.label || (left.key < right.key ? -1 : 1));
}

/** A requested configuration. One change can replace any set of voters with any other. */
export interface MembershipChange {
  /** The voters after the change; not empty. */
  readonly voters: readonly MemberKey[];
  /** The learners after the change; disjoint from `voters`. */
  readonly learners: readonly MemberKey[];
  /**
   * Describes exactly these voters and learners. Can change the label or
   * addresses of a current member.
   */
  readonly members: readonly Member[];
  /**
   * If given, the change is refused unless the configuration in force comes from the entry at this
   * index.
   */
  readonly expectedConfigurationIndex?: LogIndex;
}
