/** What members tell each other about their disks and their data. */
import type { RevisionSpan } from "@caucus/kv";
import type { LogIndex, MemberKey } from "@caucus/raft";
import type { DiskState } from "@caucus/storage";

/** Asks for the digest of the keys in [from, to), both in base64, as they were at a revision. */
export interface DigestRequest {
  readonly cluster: string;
  readonly revision: number;
  readonly from: string;
  readonly to?: string | undefined;
}

/**
 * Members send this while their disk is not `ok`, or so small that deletions could fill it. Others
 * send it now and then where the default retention can fall back, for the sake of the answer.
 */
export interface DiskReport {
  readonly key: MemberKey;
  readonly state: DiskState;
  /** The stamps of these names that this disk allows. Absent if space is plentiful. */
  readonly copyingBytesMax?: number | undefined;
  readonly compactingBytesMax?: number | undefined;
}

/** The leader's answer to a report. */
export interface DiskOrders {
  /** Whether the member must take entries even though its disk is exhausted. */
  readonly mustFollow: boolean;
  /** No member that follows needs the log up to here. */
  readonly neededAfter: LogIndex;
  /** N340: whether the default retention has fallen back to an hour. */
  readonly isHistoryTooLarge?: boolean | undefined;
}

/** The revisions of one comparison. */
export interface ComparedSpan extends RevisionSpan {
  /** Rises with each comparison, because a quiet cluster compares the same revisions again. */
  readonly round: number;
}

/** The hash of a span of revisions, as a member has computed it from its own state. */
export interface MemberHash {
  readonly key: MemberKey;
  readonly hash: number;
}

/** What a member tells the leader: its key and, once it has one, the hash of the latest span. */
export interface HashReport {
  readonly key: MemberKey;
  readonly span?: ComparedSpan | undefined;
  readonly hash?: number | undefined;
  /** Asks for the next comparison now. */
  readonly isOutdated?: boolean | undefined;
}

/** The span that the leader wants to be hashed, if any, and the hashes that it knows. */
export interface ComparedHashes {
  readonly span?: ComparedSpan | undefined;
  readonly hashes: readonly MemberHash[];
}

/** The latest pings to one voter. */
export interface RoundTrip {
  readonly key: string;
  readonly medianMs: number;
  readonly leastMs: number;
}

/** A voter's answer to a ping. */
export interface VoterPace {
  readonly roundTrips: readonly RoundTrip[];
  /** Whether its disk and clock are good, and it has applied the log. */
  readonly isFit: boolean;
}

/** What a ping says just after a transfer of leadership. */
export interface HandOverNote {
  /** An operator has chosen the leader of this term. */
  readonly chosenTerm?: number | undefined;
  /** Autopilot has handed over, and the pause before the next time is doubled so often. */
  readonly doublings?: number | undefined;
}
