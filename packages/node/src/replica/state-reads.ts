/** Reads keys from a state, now or at an earlier revision, and checks what the caller asks for. */
import { CaucusError } from "@caucus/base";
import {
  canRetentionFallBack,
  currentRevision,
  DEFAULT_RETENTION,
  GuardedReader,
  getRecord,
  getRecordAt,
  getSmallRecord,
  type KeyRange,
  keyProblem,
  listRecords,
  OLD_KEY_BYTES_MAX,
  oldestRevision,
  type PointReader,
  readCounters,
  retentionInForce,
  revisionProblem,
  type StateReader,
  stateBefore,
  valueBytesOf,
} from "@caucus/kv";
import type {
  HistoryReading,
  HistoryStatus,
  KeyListing,
  KeyReading,
  ListOptions,
} from "../api/key-values.ts";
import { revisionError } from "../api/refusals.ts";

/** Shows the store, or a snapshot of it, as this read may see it. */
export type Guard = (base: StateReader) => StateReader;

export const GUARD: Guard = (base) => new GuardedReader(base);
/** N353: as if the latest revision were the one before the open deletion. */
export const GUARD_BEFORE: Guard = (base) => stateBefore(GUARD(base));

/** Maximum number of items in one page of any list. */
export const LIST_LIMIT_MAX = 1_000;

/** @throws CaucusError `invalid_argument` */
export function checkKey(key: Uint8Array): void {
  const problem = keyProblem("key", key);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
}

/** @throws CaucusError `invalid_argument` */
export function checkList(range: KeyRange, limit: number): void {
  checkLimit(limit, 1);
  checkRange(range);
}

/** @throws CaucusError `invalid_argument` */
export function checkLimit(limit: number, min: number): void {
  if (Number.isSafeInteger(limit) && limit >= min && limit <= LIST_LIMIT_MAX) return;
  const message = `limit must be an integer from ${min} to ${LIST_LIMIT_MAX}, not ${limit}`;
  throw new CaucusError("invalid_argument", message);
}

/** @throws CaucusError `invalid_argument` */
export function checkRange(range: KeyRange): void {
  for (const field of ["from", "to"] as const) {
    const bytes = range[field]?.length ?? 0;
    // The smallest key after a key has one byte more.
    if (bytes <= OLD_KEY_BYTES_MAX + 1) continue;
    const message = `${field} must have at most ${OLD_KEY_BYTES_MAX} bytes, not ${bytes}`;
    throw new CaucusError("invalid_argument", message);
  }
}

/**
 * `revision`: undefined reads the latest one.
 * @throws CaucusError `compacted` or `future_revision`
 */
export function readKey(
  state: StateReader,
  key: Uint8Array,
  revision: number | undefined,
): KeyReading {
  checkRevision(state, revision);
  const record = revision === undefined ? getRecord(state, key) : getRecordAt(state, key, revision);
  return { record, revision: currentRevision(state) };
}

/** Like {@link readKey}, but undefined if the key's current value has more than `bytesMax`. */
export function readSmallKey(
  state: StateReader,
  key: Uint8Array,
  revision: number | undefined,
  bytesMax: number,
): KeyReading | undefined {
  if (revision !== undefined)
    return valueBytesOf(state, key) > bytesMax ? undefined : readKey(state, key, revision);
  const record = getSmallRecord(state, key, bytesMax);
  return record === "large" ? undefined : { record, revision: currentRevision(state) };
}

/** Like {@link readKey}, for the first records of a range. */
export function readList(
  state: StateReader,
  range: KeyRange,
  limit: number,
  { keysOnly, revision, view }: ListOptions,
): KeyListing {
  const list = (reader: StateReader): KeyListing => {
    checkRevision(reader, revision);
    return {
      ...listRecords(reader, { ...range, limit, revision, keysOnly }),
      revision: currentRevision(reader),
    };
  };
  return view === undefined ? list(state) : view.read(revision ?? currentRevision(state), list);
}

export function historyStatus(state: PointReader): HistoryStatus {
  const counters = readCounters(state);
  const { bytes, revisions } = counters.history;
  return { oldestRevision: oldestRevision(counters), revisions, bytes };
}

/** `isShortOfSpace`: whether the leader finds the history too large for the disks (N340). */
export function readHistory(state: PointReader, isShortOfSpace = false): HistoryReading {
  const revision = currentRevision(state);
  const { isChosen, policy } = retentionInForce(state);
  const reading = { ...historyStatus(state), revision, policy, isDefault: !isChosen };
  // The leader's word may be older than the choice of a policy.
  return isShortOfSpace && canRetentionFallBack(state)
    ? { ...reading, policy: DEFAULT_RETENTION, isFallback: true }
    : reading;
}

/** @throws CaucusError `compacted` or `future_revision` */
export function checkRevision(state: StateReader, revision: number | undefined): void {
  const problem = revision === undefined ? undefined : revisionProblem(state, revision);
  if (problem !== undefined) throw revisionError(problem, revision as number);
}
