/**
 * K137: finds keys as they were a few revisions ago, from the current records and the events since then.
 * That costs nothing for the versions and deleted keys of the time before.
 */
import { latin1 } from "@caucus/base";
import { userKey, versionKey } from "../../model/key-layout.ts";
import { compareBytes, isInside, type KeyRange } from "../../model/key-range.ts";
import type { StateReader } from "../../model/state-store.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { eventRows, eventsIn } from "../history/history.ts";
import { readCounters } from "../state-meta.ts";
import { type FoundKey, findRows } from "./find-keys.ts";

/** The first change of a key after the revision that is read. */
interface FirstChange {
  readonly key: Uint8Array;
  readonly revision: number;
}

/** Reading a revision costs about as much as decoding this many events. */
const REVISION_EVENTS = 8;

/** Like `findKeys`. Undefined if more has happened since `revision` than in `revisionsMax` small ones. */
export function findRecentKeys(
  reader: StateReader,
  range: KeyRange,
  revision: number,
  revisionsMax: number,
): Iterable<FoundKey> | undefined {
  const latest = readCounters(reader).revision;
  if (latest - revision > revisionsMax) return undefined;
  const changes = new Map<string, FirstChange>();
  let left = REVISION_EVENTS * revisionsMax;
  for (const row of eventRows(reader, { revision: revision + 1, part: 0 }, latest)) {
    const part = eventsIn(row);
    left -= part.events.length;
    if (left < 0) return undefined;
    for (const { key } of part.events) {
      const name = isInside(range, key) ? latin1(key) : undefined;
      if (name !== undefined && !changes.has(name))
        changes.set(name, { key, revision: part.revision });
    }
  }
  return undone(
    reader,
    range,
    [...changes.values()].sort((a, b) => compareBytes(a.key, b.key)),
  );
}

function* undone(
  reader: StateReader,
  range: KeyRange,
  changes: readonly FirstChange[],
): Generator<FoundKey, undefined> {
  let at = 0;
  for (const row of findRows(reader, range)) {
    const key = userKey(row.key);
    let isChanged = false;
    for (
      let change = changes[at];
      change && compareBytes(change.key, key) <= 0;
      change = changes[++at]
    ) {
      isChanged = compareBytes(change.key, key) === 0;
      yield before(reader, change);
    }
    if (!isChanged) yield { key, stored: decodeStoredRecord(row.value) };
  }
  for (const change of changes.slice(at)) yield before(reader, change);
  return undefined;
}

function before(reader: StateReader, { key, revision }: FirstChange): FoundKey {
  const bytes = reader.get(versionKey(key, revision));
  return { key, stored: bytes && decodeStoredRecord(bytes) };
}
