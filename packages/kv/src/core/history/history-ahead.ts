/**
 * K139: the history of a large deletion goes to the store in pieces, ahead of the one atomic write that
 * deletes the keys. Until that write, these rows name a revision above the latest, and no reader looks at
 * those. They are written only once the entry is known to succeed. It is committed, so after a crash it
 * is applied again, and writes the same rows.
 */
import { assert } from "@caucus/base";
import { dataKey, eventsKey, versionKey } from "../../model/key-layout.ts";
import { compareBytes, isInside, type KeyRange, keyAfter } from "../../model/key-range.ts";
import { PackedChanges } from "../../model/packed-changes.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateChange, StateReader } from "../../model/state-store.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";
import { type PendingState, readEach } from "../pending-state.ts";
import { readCounters } from "../state-meta.ts";
import { eventsIn } from "./history.ts";

const PIECE_BYTES_MAX: number = 1_024 * 1_024;

/**
 * Yields what must be written to `store` before the changes of `pending`, and takes it out of those.
 * Nothing else may be written in between.
 */
export function* historyAhead(
  pending: PendingState,
  store: StateReader,
): Generator<readonly StateChange[], undefined> {
  const changes = pending.changeSet();
  const { level, revision: latest } = pending.counters;
  if (!(changes instanceof PackedChanges) || level < STATE_LEVEL.largeDeletions) return undefined;
  const from = eventsKey(readCounters(store).revision + 1, 0);
  let piece: StateChange[] = [];
  for (const { key, value } of changes.between({ from, to: eventsKey(latest + 1, 0) })) {
    // A copy, because a store in memory would keep the whole page.
    piece.push({ key: key.slice(), value: value?.slice() });
    const { events = [], revision = 0 } = value === undefined ? {} : eventsIn({ key, value });
    const missing = events
      .filter(({ kind, previousBytes }) => kind !== "put" && previousBytes > 0)
      .map((event) => ({ key: event.key, target: versionKey(event.key, revision) }))
      .filter(({ target }) => changes.get(target) === undefined);
    do {
      piece.push(...copies(store, changes.covered, missing.splice(0, THRESHOLDS.pieceRows)));
      if (piece.length < THRESHOLDS.pieceRows) continue;
      yield piece;
      piece = [];
    } while (missing.length > 0);
  }
  if (piece.length > 0) yield piece;
  changes.truncate(from);
  return undefined;
}

function copies(
  store: StateReader,
  deleted: readonly KeyRange[],
  wanted: readonly { readonly key: Uint8Array; readonly target: Uint8Array }[],
): readonly StateChange[] {
  const keys = wanted.map(({ key }) => key);
  const values = scanned(store, deleted, keys) ?? readEach(store, keys, dataKey);
  return wanted.map(({ target }, at) => {
    assert(values[at] !== undefined, "K139: the store lacks the record of a key that is deleted");
    return { key: target, value: values[at] };
  });
}

/** All keys exist in the store. So if it has no more than these between the first and the last, they match. */
function scanned(
  store: StateReader,
  deleted: readonly KeyRange[],
  keys: readonly Uint8Array[],
): readonly Uint8Array[] | undefined {
  const [first, last] = [keys[0], keys.at(-1)].map((key) => key && dataKey(key));
  if (first === undefined || last === undefined) return [];
  const isOneRange =
    deleted.some((range) => isInside(range, first) && isInside(range, last)) &&
    keys.every((key, at) => at === 0 || compareBytes(keys[at - 1] as Uint8Array, key) < 0);
  const values = isOneRange
    ? store.scanValues?.({ from: first, to: keyAfter(last) }, PIECE_BYTES_MAX)
    : undefined;
  return values?.length === keys.length ? values : undefined;
}
