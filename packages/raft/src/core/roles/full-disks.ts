/**
 * How members behave whose disks have little room. Safety does not depend on any of this: a late
 * campaign looks like a slow clock, and an append that is not taken like a lost message.
 */
import type { MemberKey } from "../identity.ts";

/** What the owner of a core knows about the disks. The core measures nothing itself. */
export interface FullDisks {
  /** R40: members that should not lead. May include this one. */
  readonly members: ReadonlySet<MemberKey>;
  /** R41: whether this member takes no entries from its leader. It still votes and answers. */
  readonly isPaused: boolean;
}

export const NO_FULL_DISKS: FullDisks = { members: new Set(), isPaused: false };

/**
 * R40: a member whose disk is full lets its election timer expire so many times before it campaigns.
 * It must campaign in the end, because it may have the longest log, or all disks may be full.
 */
export const FULL_DISK_TIMEOUTS = 3;
