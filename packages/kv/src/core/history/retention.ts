/**
 * Decides how much history to keep. The leader asks this file for the revision to compact to, and
 * the committed command names it, so followers decide nothing.
 */

import type { RetentionPolicy, SetRetention } from "../../model/command.ts";
import { RETENTION_KEY } from "../../model/key-layout.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { RETENTION_RECORD } from "../../wire/state-codec.ts";
import { servesEtcd } from "../client-addresses.ts";
import type { PendingState } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { isSwept } from "./compaction.ts";
import { type RevisionEvents, readEvents } from "./history.ts";

/**
 * An hour is enough to resume a watch after a restart or to look up what a mistake has changed. The
 * other limits bound the disk space of a cluster that is written to all the time.
 */
export const DEFAULT_RETENTION: RetentionPolicy = {
  revisionsMax: 1_000_000,
  ageMaxMs: 3_600_000,
  bytesMax: 1_024 * 1_024 * 1_024,
};

/**
 * What was the latest revision within this time, in ms, is compacted only by an explicit command:
 * clients read a list first and then watch from its revision.
 */
export const RETENTION_AGE_MIN_MS = 300_000;

/** @throws DecodeError if the record is damaged */
export function readRetention(reader: PointReader): RetentionPolicy {
  const bytes = reader.get(RETENTION_KEY);
  return bytes === undefined ? DEFAULT_RETENTION : RETENTION_RECORD.decode(bytes);
}

/**
 * K180: the default where etcd's API is served. Its clients resume a watch after the last revision
 * that they were told of, however old, and an etcd with default settings never compacts.
 */
export const ETCD_RETENTION: RetentionPolicy = { ...DEFAULT_RETENTION, ageMaxMs: 0 };

/** The policy where disks have room. `isChosen` is false for a default. @throws DecodeError */
export function retentionInForce(reader: PointReader): {
  readonly policy: RetentionPolicy;
  readonly isChosen: boolean;
} {
  const isChosen = reader.get(RETENTION_KEY) !== undefined;
  return {
    isChosen,
    policy: !isChosen && servesEtcd(reader) ? ETCD_RETENTION : readRetention(reader),
  };
}

/** N340: whether the policy is the default that gives way to `DEFAULT_RETENTION` on small disks. */
export function canRetentionFallBack(reader: PointReader): boolean {
  return retentionInForce(reader).policy === ETCD_RETENTION;
}

/** Revisions before this one are compacted, or the limits of size will soon take them. */
export function oldestSafeRevision(reader: PointReader): number {
  const { history } = readCounters(reader);
  const { bytesMax, revisionsMax } = retentionInForce(reader).policy;
  const tighter = { bytesMax: 0.9 * bytesMax, revisionsMax: 0.9 * revisionsMax };
  return history.compactedRevision + surplusRevisions(history, tighter);
}

/** Returns whether anything changed. */
export function setRetention(state: PendingState, change: SetRetention): boolean {
  const old = readRetention(state);
  const policy: RetentionPolicy = {
    revisionsMax: change.revisionsMax ?? old.revisionsMax,
    ageMaxMs: change.ageMaxMs ?? old.ageMaxMs,
    bytesMax: change.bytesMax ?? old.bytesMax,
  };
  const isSame =
    policy.revisionsMax === old.revisionsMax &&
    policy.ageMaxMs === old.ageMaxMs &&
    policy.bytesMax === old.bytesMax;
  if (!isSame) state.put(RETENTION_KEY, RETENTION_RECORD.encode(policy));
  return !isSame;
}

/**
 * K41: returns the revision to compact to, or undefined if the policy requires no compaction now.
 * `nowMs` is the replicated time. What counts is not when a revision was made, but for how long it
 * has been out of date: somebody may have read the state just before the next one was made. Waits
 * until the last compaction has been swept, because only then do the counters say how much history
 * there is.
 */
export function planCompaction(reader: StateReader, nowMs: number): number | undefined {
  return planCompactionOnDisks(reader, nowMs, false);
}

/** N340: like {@link planCompaction}, but the default falls back if the history is too large for the disks. */
export function planCompactionOnDisks(
  reader: StateReader,
  nowMs: number,
  isTooLarge: boolean,
): number | undefined {
  const { history, level, revision: latest } = readCounters(reader);
  if (level < STATE_LEVEL.history || !isSwept(history)) return undefined;
  const first = eventsFrom(reader, history.compactedRevision);
  if (first === undefined) return undefined;
  const isFallback = isTooLarge && canRetentionFallBack(reader);
  const policy = isFallback ? DEFAULT_RETENTION : retentionInForce(reader).policy;
  const { revision } = first;
  const surplus = surplusRevisions(history, policy);
  const old = nowMs - RETENTION_AGE_MIN_MS;
  const tooOld = policy.ageMaxMs > 0 ? Math.min(old, nowMs - policy.ageMaxMs - 1) : -1;
  // The usual case, which needs no search: even the first revision may stay.
  if (first.elapsedMs > (surplus > 0 ? old : tooOld)) return undefined;
  const oldest = Math.max(
    lastRevisionOf(reader, { from: revision, to: Math.min(latest, revision + surplus) }, old),
    lastRevisionOf(reader, { from: revision, to: latest }, tooOld),
  );
  return oldest > revision ? oldest : undefined;
}

/**
 * Returns the last revision in [from, to] that was made by `elapsedMs`, and `from` if there is none.
 * Later revisions have later times, so a binary search finds it.
 */
function lastRevisionOf(
  reader: StateReader,
  { from, to }: { readonly from: number; readonly to: number },
  elapsedMs: number,
): number {
  let [low, high] = [from, to];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    // Some revisions do not exist.
    const found = eventsFrom(reader, middle);
    const isInside = found !== undefined && found.revision <= high && found.elapsedMs <= elapsedMs;
    if (isInside) low = found.revision;
    else high = middle - 1;
  }
  return low;
}

/** Returns the first events at or after a revision. */
function eventsFrom(reader: StateReader, revision: number): RevisionEvents | undefined {
  return readEvents(reader, { revision, part: 0 }, 1)[0];
}

/** How many of the oldest revisions must go, whatever their age. */
function surplusRevisions(
  { bytes, revisions }: { readonly bytes: number; readonly revisions: number },
  { bytesMax, revisionsMax }: Omit<RetentionPolicy, "ageMaxMs">,
): number {
  const tooMany = revisionsMax > 0 ? revisions - revisionsMax : 0;
  const tooLarge =
    bytesMax > 0 && bytes > bytesMax ? Math.ceil((revisions * (bytes - bytesMax)) / bytes) : 0;
  return Math.max(0, tooMany, tooLarge);
}
