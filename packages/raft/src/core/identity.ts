/**
 * Identifies a member in votes and quorums: 128 random bits as 32 lowercase hex digits, generated
 * when the data directory is created. A node whose disk was wiped gets a new key, so it can't vote
 * twice in a term that it has forgotten.
 */
export type MemberKey = string;

/** 128 random bits as 32 lowercase hex digits, generated when the cluster is created. */
export type ClusterId = string;

/** Raft §5.1. 0 before the first election. */
export type Term = number;

/** Raft §5.3. The first entry has index 1; 0 stands for "before the log". */
export type LogIndex = number;

/** The receipts on one disk: for each member that issued any, the number of its latest receipt. */
export type Receipts = Readonly<Record<MemberKey, number>>;

/**
 * The receipts known to be on each member's disk, by member key (docs/design/membership.md).
 * The Raft algorithm does not use them. They keep a disk that was restored from an old
 * copy out of the cluster.
 */
export type ReceiptTable = Readonly<Record<MemberKey, Receipts>>;

const IDENTITY = /^[0-9a-f]{32}$/;

/** Whether `text` has the form of a {@link MemberKey} or a {@link ClusterId}. */
export function isIdentity(text: string): boolean {
  return IDENTITY.test(text);
}
