/** What a leader concludes from the disks of its members. Pure. */

import {
  type Configuration,
  type LogIndex,
  type MemberKey,
  type PeerProgress,
  quorumValue,
} from "@caucus/raft";
import { type DiskReading, type DiskState, isShortOfRoom } from "@caucus/storage";
import type { DiskOrders, DiskReport } from "../../admin/admin-reports.ts";

export type SpaceLimits = Pick<DiskReport, "copyingBytesMax" | "compactingBytesMax">;

export interface MemberDisk
  extends SpaceLimits,
    Pick<PeerProgress, "key" | "lastContactMs" | "matchIndex"> {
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

/** Several of the largest deletions fit into this. A disk that has it sets no limit. */
const PLENTY_BYTES: number = 16 * 2 ** 30;

/** The share of the free space that copies may take, since the history must not give way for a few bytes. */
const COPIES_SHARE = 1 / 16;
/**
 * Under half a reserve, many such deletions in a row would take what the engine needs. They then get
 * only as much as the eight keys that can always be deleted.
 */
const LAST_COPIES_BYTES: number = 16 * 1024;

/**
 * What deletions may take of one disk, on top of the `spentBytes` that the reading already shows.
 * Large copies of values leave one reserve untouched, because the engine needs it to free them again.
 */
export function limitsOfDisk(reading: DiskReading | undefined, spentBytes: number): SpaceLimits {
  if (reading === undefined) return {};
  const { free, reserveBytes, reserveTargetBytes } = reading;
  const spareBytes = Math.max(0, free.bytes + reserveBytes - reserveTargetBytes);
  if (spareBytes >= PLENTY_BYTES) return {};
  const smallBytes =
    free.bytes > reserveTargetBytes / 2 ? COPIES_SHARE * free.bytes : LAST_COPIES_BYTES;
  return {
    copyingBytesMax: spentBytes + Math.floor(Math.max(spareBytes, smallBytes)),
    compactingBytesMax: spentBytes + Math.floor(free.bytes),
  };
}

/**
 * K152: the stamps allow what fits on the leader's disk and on those of a quorum that answers. The
 * leader's disk thereby stands in for members that have not reported yet.
 */
export function limitsOfCluster(disks: ClusterDisks, own: SpaceLimits): SpaceLimits {
  const { configuration, members, reachableMs } = disks;
  // A moment without a quorum must not look like full disks, or an expiry would compact the history.
  const silentMs = hasQuorum(disks, () => true) ? reachableMs : undefined;
  const limitOf = (name: keyof SpaceLimits): number | undefined => {
    const ofQuorum = quorumValue(configuration, (key) => {
      const member = members.find((one) => one.key === key);
      const isSilent = silentMs !== undefined && (member?.lastContactMs ?? Infinity) >= silentMs;
      return isSilent ? 0 : (member?.[name] ?? Infinity);
    });
    const limit = Math.min(own[name] ?? Infinity, ofQuorum);
    return limit === Infinity ? undefined : limit;
  };
  return {
    copyingBytesMax: limitOf("copyingBytesMax"),
    compactingBytesMax: lacksRoom(disks) ? limitOf("compactingBytesMax") : undefined,
  };
}

/** A voter that has been silent for longer than a restart takes, in ms, helps no quorum with its disk. */
const GONE_AFTER_MS = 300_000;

/**
 * N340: the space that each disk of some quorum has free, apart from its reserve. Infinity if that is
 * plenty, or not known. `spentBytes` is the sum to which the reports have added their space.
 */
export function freeBytesOfQuorum(disks: ClusterDisks, spentBytes: number): number {
  // A leader that was cut off or frozen must not take everybody's silence for a lack of space.
  const goneMs = hasQuorum(disks, () => true) ? GONE_AFTER_MS : Infinity;
  return quorumValue(disks.configuration, (key) => {
    const member = disks.members.find((one) => one.key === key);
    if (member === undefined) return Infinity;
    // What is free on a full disk takes no puts.
    if (isShortOfRoom(member.state) || member.lastContactMs > goneMs) return 0;
    return Math.max(0, (member.copyingBytesMax ?? Infinity) - spentBytes);
  });
}

function hasQuorum(
  { configuration, members, reachableMs }: ClusterDisks,
  counts: (state: DiskState) => boolean,
): boolean {
  const counted = members.filter((one) => one.lastContactMs < reachableMs && counts(one.state));
  return quorumValue(configuration, (key) => (counted.some((one) => one.key === key) ? 1 : 0)) > 0;
}
