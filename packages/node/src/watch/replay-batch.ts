import { ByteWriter } from "@caucus/base";
import { type RevisionEvents, readEvents, recordsOf, type StateReader } from "@caucus/kv";
import type { WatchEvent } from "../api/key-watch.ts";
import { packRevision } from "../readers/packed-records.ts";
import { checkRevision } from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";
import { SPARSE_SHARE } from "./history-reader.ts";
import {
  eventBytes,
  isWanted,
  MESSAGE_BYTES_MAX,
  type WatchQuery,
  watchEventOf,
} from "./watch-events.ts";

/** A batch ends with the revision that brings it to so many bytes, or to so many events looked at. */
const BATCH_BYTES: number = 512 * 1024;
const BATCH_EVENTS = 2_000;
const PARTS_AT_ONCE = 16;

export interface ReplayQuery {
  readonly query: WatchQuery;
  /** Both revisions are included. */
  readonly first: number;
  readonly last: number;
}

export interface ReplayBatch {
  /** The messages of all revisions below `next`. */
  readonly packed: Uint8Array;
  readonly next: number;
  /** False at the end, before a revision of several parts or messages, and if few revisions were wanted. */
  readonly isWorthGoingOn: boolean;
}

export const REPLAY_BATCH: ReadTask<ReplayQuery, ReplayBatch> = {
  module: import.meta.url,
  name: "REPLAY_BATCH",
  // biome-ignore lint/correctness/useYield: a batch is one step.
  *run(state, { first, last, query }) {
    checkRevision(state, first);
    const writer = new ByteWriter(1.25 * BATCH_BYTES);
    let [next, looked, wanted, isFull] = [first, 0, 0, false];
    for (const whole of smallRevisions(state, first, last)) {
      const events = messageOf(state, whole, query);
      if (events === undefined) break;
      if (events.length > 0) packRevision(writer, whole.revision, events);
      wanted += Math.sign(events.length);
      looked += whole.events.length;
      next = whole.revision + 1;
      isFull = writer.length >= BATCH_BYTES || looked >= BATCH_EVENTS;
      if (isFull) break;
    }
    const isWorthGoingOn = isFull && wanted * SPARSE_SHARE >= next - first;
    return { packed: writer.finish(), next, isWorthGoingOn };
  },
};

/** Ends before the first revision that has several parts. */
function* smallRevisions(
  state: StateReader,
  first: number,
  last: number,
): Generator<RevisionEvents> {
  for (let revision: number | undefined = first; revision !== undefined; ) {
    const parts = readEvents(state, { revision, part: 0 }, PARTS_AT_ONCE + 1);
    for (const [at, part] of parts.slice(0, PARTS_AT_ONCE).entries()) {
      if (part.revision > last || parts[at + 1]?.revision === part.revision) return;
      yield part;
    }
    revision = parts[PARTS_AT_ONCE]?.revision;
  }
}

/** Undefined if the wanted events are too large for one message. */
function messageOf(
  state: StateReader,
  { events, revision }: RevisionEvents,
  query: WatchQuery,
): WatchEvent[] | undefined {
  const wanted = events.filter((event) => isWanted(query, event));
  const complete: WatchEvent[] = [];
  let bytes = 0;
  for (const records of recordsOf(state, wanted, revision, query.previous)) {
    const event = watchEventOf(records, query.previous);
    bytes += eventBytes(event);
    if (complete.push(event) > 1 && bytes > MESSAGE_BYTES_MAX) return undefined;
  }
  return complete;
}
