/** What a leader concludes from the disks of its members. Pure. */

import {
  type Configuration,
  type LogIndex,
  type MemberKey,
  type PeerProgress,
  quorumValue,
} from "@caucus/raft";
import { type DiskState, isShortOfRoom } from "@caucus/storage";
import type { DiskOrders } from "../../admin/admin-reports.ts";

export interface MemberDisk extends Pick<PeerProgress, "key" | "lastContactMs" | "matchIndex"> {
  readonly state: DiskState;
}

export interface ClusterDisks {
  readonly configuration: Configuration;
  /** Including the leader. */
  readonly members: readonly MemberDisk[];
  /** A member that was heard within this time, in ms, counts as answering. */
  readonly reachableMs: number;
}

/** The log is kept for a member that has been silent for less than this, in ms: it may restart. */
const LOG_KEPT_MS = 30_000;

/** N150: puts are refused if they could only be committed with the help of a full disk. */
export function lacksRoom(disks: ClusterDisks): boolean {
  return hasQuorum(disks, () => true) && !hasQuorum(disks, (state) => !isShortOfRoom(state));
}

/**
 * N152: an exhausted member follows only if nothing could be committed without it, or if all that
 * it lacks came after the last put. `refusingFrom` is where the log ended when puts were first
 * refused; Infinity while they are taken.
 */
export function ordersFor(disks: ClusterDisks, key: MemberKey, refusingFrom: LogIndex): DiskOrders {
  const areAllNeeded = !hasQuorum(disks, (state) => state !== "exhausted");
  const mustFollow = ({ matchIndex }: MemberDisk): boolean =>
    areAllNeeded || matchIndex >= refusingFrom;
  const matches = disks.members
    .filter((member) => member.lastContactMs < LOG_KEPT_MS)
    .filter((member) => member.state !== "exhausted" || mustFollow(member))
    .map(({ matchIndex }) => matchIndex);
  return {
    mustFollow: disks.members.some((member) => member.key === key && mustFollow(member)),
    neededAfter: matches.length === 0 ? 0 : Math.min(...matches),
  };
}

function hasQuorum(
  { configuration, members, reachableMs }: ClusterDisks,
  counts: (state: DiskState) => boolean,
): boolean {
  const counted = members.filter((one) => one.lastContactMs < reachableMs && counts(one.state));
  return quorumValue(configuration, (key) => (counted.some((one) => one.key === key) ? 1 : 0)) > 0;
}
