/** How many keys one small command can reach. The constants are those of the newest state level. */
import { STATE_LEVEL } from "../../model/state-level.ts";

/** Maximum number of keys that the ranges of one transaction look at. */
export const TRANSACT_KEYS_MAX: number = 1_000_000;
/** Maximum number of keys that one delete-range deletes. */
export const DELETED_KEYS_MAX: number = TRANSACT_KEYS_MAX;
/** Maximum number of keys of one lease. All of them die in one revision. */
export const LEASE_KEYS_MAX: number = TRANSACT_KEYS_MAX;
/**
 * K111: the maximum total size of the keys of a lease, and of those that one command finds in ranges.
 * A deletion holds several copies of each key in memory until it is on disk.
 */
export const RANGE_KEY_BYTES_MAX: number = 48 * 1024 * 1024;

export interface Reach {
  readonly rangeKeys: number;
  readonly leaseKeys: number;
  readonly keyBytes: number;
  /**
   * K139: a deletion does not hold records of up to this size in memory, so they count in no limit.
   * Only those that were written below state level 3 are larger.
   */
  readonly unheldRecordBytes: number;
}

const NEWEST: Reach = {
  rangeKeys: TRANSACT_KEYS_MAX,
  leaseKeys: LEASE_KEYS_MAX,
  keyBytes: RANGE_KEY_BYTES_MAX,
  unheldRecordBytes: 2_048,
};
const LIMITED: Reach = {
  rangeKeys: 100_000,
  leaseKeys: 50_000,
  keyBytes: 16 * 1024 * 1024,
  unheldRecordBytes: 0,
};
const FIRST: Reach = { ...LIMITED, keyBytes: Number.POSITIVE_INFINITY };

export function reachAt(level: number): Reach {
  if (level >= STATE_LEVEL.largeDeletions) return NEWEST;
  return level >= STATE_LEVEL.limitedReach ? LIMITED : FIRST;
}
