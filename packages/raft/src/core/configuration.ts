import type { LogIndex, MemberKey, Term } from "./identity.ts";

/**
 * A member, as described in the configuration. Raft never reads the two addresses: each is any text
 * of up to {@link ADDRESS_BYTES_MAX} bytes, or empty. Whatever else an application records about a
 * member belongs in its state machine, under the member's key (docs/design/consensus.md).
 */
export interface Member {
  readonly key: MemberKey;
  /**
   * A number for people, used in log messages: a positive safe integer. Unique, except that a
   * learner may share the label of the voter that it will replace.
   */
  readonly label: number;
  /** Where the other members reach this one; for the transport. */
  readonly rpcAddress: string;
  /** Where clients reach this member, so that the others can refer them to it. */
  readonly apiAddress: string;
}

/** Maximum length of each of a member's addresses, in bytes of UTF-8. */
export const ADDRESS_BYTES_MAX = 255;

/**
 * The members that vote and those that only receive the log. Immutable. While `outgoing` is not
 * empty, the configuration is *joint* (Raft §6): every decision needs a majority of `voters` and
 * a majority of `outgoing`.
 */
export interface Configuration {
  readonly voters: readonly MemberKey[];
  /** The previous voters while the configuration is joint, otherwise empty. */
  readonly outgoing: readonly MemberKey[];
  /** Members that receive the log but do not vote. Disjoint from `voters` and `outgoing`. */
  readonly learners: readonly MemberKey[];
  /** Outgoing voters that become learners when the joint phase ends. Subset of `outgoing`. */
  readonly learnersNext: readonly MemberKey[];
  /** Describes every member whose key is in the lists above, in ascending order of label. */
  readonly members: readonly Member[];
  /** Keys of former members, which can't be added again. At most {@link REMOVED_KEYS_MAX}. */
  readonly removed: readonly MemberKey[];
}

/**
 * Every configuration entry lists the removed keys, at 16 bytes each: 64 KiB at most. Membership
 * changes that could exceed the limit are refused.
 */
export const REMOVED_KEYS_MAX = 4096;

/** Maximum number of members in one configuration: both voter sets and the learners together. */
export const MEMBERS_MAX = 64;

export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  members: [],
  removed: [],
};

/**
 * Describes the state in a snapshot, or the state that stands in for the compacted part of a log.
 */
export interface SnapshotMeta {
  /** Index of the last entry that the state includes. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The latest configuration at or before `index`. */
  readonly configuration: Configuration;
  /** Index of the entry that set `configuration`. */
  readonly configurationIndex: LogIndex;
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

export function isVoter(configuration: Configuration, key: MemberKey): boolean {
  return configuration.voters.includes(key) || configuration.outgoing.includes(key);
}

export function isLearner(configuration: Configuration, key: MemberKey): boolean {
  return configuration.learners.includes(key);
}

export function memberOf(configuration: Configuration, key: MemberKey): Member | undefined {
  return configuration.members.find((member) => member.key === key);
}

export function memberWithLabel(configuration: Configuration, label: number): Member | undefined {
  return configuration.members.find((member) => member.label === label);
}
