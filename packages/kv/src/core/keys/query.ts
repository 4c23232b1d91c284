/** Lists records in the order of their keys, now or at an earlier revision. */

import { NODES_MAX } from "../../model/command.ts";
import { NODE_BOUNDS, nodeLabel } from "../../model/key-layout.ts";
import type { KeyEntry } from "../../model/record.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";
import { NODE_RECORD } from "../../wire/state-codec.ts";
import { readerAt } from "../deletions/open-deletion.ts";
import { readCounters } from "../state-meta.ts";
import { findKeys } from "./find-keys.ts";
import { completeRecords, type StoredEntry, withoutValue } from "./key-records.ts";
import { findRecentKeys } from "./recent-keys.ts";

/** A node that a set-node command recorded. */
export interface NodeAddress {
  readonly label: number;
  readonly address: string;
}

/** Selects the records of a list, which is sorted by key in byte order. */
export interface ListQuery {
  /** Only keys from this one on are listed. */
  readonly from: Uint8Array;
  /** Only keys below this one are listed; undefined lists to the end. */
  readonly to: Uint8Array | undefined;
  readonly limit: number;
  /** Default: the current one. Check `revisionProblem` first. */
  readonly revision?: number | undefined;
  /** Leaves all values empty, and does not read the large ones. */
  readonly keysOnly?: boolean | undefined;
}

/** One page of a list, small enough for memory, for one response and for one turn. */
export interface KeyPage {
  readonly entries: readonly KeyEntry[];
  /**
   * Where the next page begins; undefined at the end of the list. Even a page without entries can
   * have one, because finding out that a key did not exist at a revision takes time too.
   */
  readonly next: Uint8Array | undefined;
}

/**
 * Maximum size of the keys and values in one page: enough for several records of the largest size.
 */
export const LIST_BYTES_MAX: number = 4 * 1_024 * 1_024;

/** Maximum number of keys that one page looks at. */
const LOOKS_MAX = 2_000;

/**
 * Returns the first records of the list: at most `limit`, at most {@link LIST_BYTES_MAX} bytes, and
 * those of the first 2,000 keys.
 */
export function listRecords(reader: StateReader, query: ListQuery): KeyPage {
  const page = findPage(reader, query);
  return { entries: entriesOf(reader, page, query.keysOnly), next: page.next };
}

/** A page whose large values have not been read yet. */
export interface FoundPage extends Pick<KeyPage, "next"> {
  readonly found: readonly StoredEntry[];
  /** Whether the key `next` did not exist at the revision. */
  readonly isNextDead?: boolean;
  /** The size of the record `next`. */
  readonly nextBytes?: number;
}

/** Unless it `isStrict`, the page has its first record, however small `bytesMax` is. */
export function findPage(
  state: StateReader,
  query: ListQuery,
  bytesMax: number = LIST_BYTES_MAX,
  isStrict = false,
): FoundPage {
  const { keysOnly = false, limit } = query;
  const found: StoredEntry[] = [];
  let bytes = 0;
  let looks = 0;
  const reader = readerAt(state, query.revision);
  // The latest revision needs no look into the history.
  const isPast = query.revision !== undefined && query.revision !== currentRevision(reader);
  const revision = isPast ? query.revision : undefined;
  const recent = revision && findRecentKeys(reader, query, revision, THRESHOLDS.recentRevisionsMax);
  for (const { key, stored } of recent || findKeys(reader, query, revision, limit + 1)) {
    const nextBytes = stored === undefined ? 0 : key.length + (keysOnly ? 0 : stored.valueBytes);
    bytes += nextBytes;
    const isLarge = bytes > bytesMax && (isStrict || found.length > 0);
    const isFull = stored !== undefined && (found.length === limit || isLarge);
    if (looks++ === LOOKS_MAX || isFull)
      return { found, next: key, isNextDead: stored === undefined, nextBytes };
    if (stored !== undefined) found.push({ key, stored });
  }
  return { found, next: undefined };
}

export function entriesOf(reader: StateReader, { found }: FoundPage, keysOnly = false): KeyEntry[] {
  return keysOnly
    ? found.map(({ key, stored }) => ({ key, record: withoutValue(stored) }))
    : completeRecords(reader, found);
}

/** Returns the nodes that set-node commands recorded, in ascending order of label. */
export function listNodes(reader: StateReader): readonly NodeAddress[] {
  const records = reader.scan({ ...NODE_BOUNDS, limit: NODES_MAX });
  return records.map(({ key, value }) => ({
    label: nodeLabel(key),
    address: NODE_RECORD.decode(value),
  }));
}

/** Returns the latest revision. See `StateCounters` for that of an empty state. */
export function currentRevision(reader: PointReader): number {
  return readCounters(reader).revision;
}
