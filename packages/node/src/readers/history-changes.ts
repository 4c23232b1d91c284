/** Reads when keys were changed, and by whom: of a member's state, or of a backup. */
import { CaucusError } from "@caucus/base";
import {
  checkPassed,
  type DatedRevision,
  decodeStamp,
  type EventPlace,
  eventRows,
  eventsIn,
  isInside,
  type KeyEvent,
  type KeyRange,
  nextChange,
  oldestRevision,
  readCounters,
  readLastUndated,
  revisionsAround,
  STATE_LEVEL,
  type StateReader,
  unguarded,
} from "@caucus/kv";
import { checkRevision } from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** A step takes about a millisecond. Reading a row costs as much as decoding several events. */
const STEP_EVENTS = 2_000;
const ROW_EVENTS = 8;
/** A page ends after so many steps, or with the row that takes it beyond this size. */
const PAGE_STEPS_MAX = 200;
const PAGE_BYTES: number = 64 * 1_024;
const CHANGE_BYTES = 64;
/** A range with up to so many records finds its next change by them, and skips the events in between. */
const NARROW_ROWS_MAX = 32;

export interface ChangesQuery {
  readonly range: KeyRange;
  /** Default: the oldest revision that is kept. */
  readonly from?: EventPlace | undefined;
  /** Default: the latest revision. */
  readonly until?: number | undefined;
}

/** The changes of one revision. A large one comes in several of these. */
export interface RevisionChanges extends DatedRevision {
  /** Empty if it is not known. */
  readonly user: string;
  readonly changes: readonly Pick<KeyEvent, "key" | "kind">[];
}

export interface ChangesPage {
  readonly revisions: readonly RevisionChanges[];
  readonly until: number;
  /** Even an empty page can have a next one. */
  readonly next: EventPlace | undefined;
}

/** Throws CaucusError `compacted` or `future_revision`. */
export const LIST_CHANGES: ReadTask<ChangesQuery, ChangesPage> = {
  module: import.meta.url,
  name: "LIST_CHANGES",
  *run(guarded, { from, range, until = readCounters(guarded).revision }) {
    checkRevision(guarded, until);
    // The events that an open deletion has yet to write are those of other keys.
    checkPassed(guarded, range, until);
    const state = unguarded(guarded);
    const revisions: RevisionChanges[] = [];
    let next: EventPlace | undefined = from ?? { revision: 0, part: 0 };
    let bytes = 0;
    for (let steps = 0; next && next.revision <= until; steps++, yield) {
      if (steps === PAGE_STEPS_MAX || bytes >= PAGE_BYTES) return { revisions, until, next };
      const oldest = oldestRevision(readCounters(state));
      if (from === undefined && next.revision < oldest) next = { revision: oldest, part: 0 };
      checkRevision(state, next.revision);
      const lastUndated = readLastUndated(state);
      const rows = eventRows(state, skipAhead(state, range, next, until), until);
      let work = 0;
      next = undefined;
      for (const row of rows) {
        const { events, part, revision } = eventsIn(row);
        if (work >= STEP_EVENTS || bytes >= PAGE_BYTES) {
          next = { revision, part };
          break;
        }
        work += ROW_EVENTS + events.length;
        // Copies, because a view would take its whole row to the other thread.
        const changes = events
          .filter(({ key }) => isInside(range, key))
          .map(({ key, kind }) => ({ key: new Uint8Array(key), kind }));
        if (changes.length === 0) continue;
        const { dateMs, user } = decodeStamp(row.value);
        revisions.push({ revision, dateMs: revision > lastUndated ? dateMs : 0, user, changes });
        bytes += changes.reduce((sum, { key }) => sum + key.length + CHANGE_BYTES, user.length);
      }
    }
    return { revisions, until, next: undefined };
  },
};

function skipAhead(
  state: StateReader,
  range: KeyRange,
  from: EventPlace,
  until: number,
): EventPlace {
  if (from.part > 0 || from.revision <= readCounters(state).history.compactedRevision) return from;
  const revision = nextChange(state, range, from.revision, NARROW_ROWS_MAX);
  return revision === undefined ? from : { revision: Math.min(revision, until), part: 0 };
}

interface RevisionQuery {
  readonly dateMs: number;
  readonly from?: number | undefined;
}

/**
 * Finds the revision that was the latest one at a date. With `from`, it is the first one from there on that
 * was made after the date. Throws CaucusError `compacted`.
 */
export const FIND_REVISION: ReadTask<RevisionQuery, DatedRevision> = {
  module: import.meta.url,
  name: "FIND_REVISION",
  // biome-ignore lint/correctness/useYield: The search takes one step.
  *run(state, { dateMs, from }) {
    // A deletion has its date from its beginning.
    const { last, next } = revisionsAround(unguarded(state), dateMs, from);
    const found = from === undefined ? last : next;
    if (found !== undefined && found.dateMs !== 0) return found;
    const counters = readCounters(state);
    const oldest = oldestRevision(counters);
    const undated =
      counters.level < STATE_LEVEL.datedHistory
        ? `revisions have dates only from state level ${STATE_LEVEL.datedHistory}, and this is level ${counters.level} (see caucus cluster upgrade status)`
        : "no revision has a date yet";
    const before = next && next.revision > oldest ? `, which follows ${next.revision - 1}` : "";
    const cause = next
      ? `the earliest time is ${new Date(next.dateMs).toISOString()}, that of revision ${next.revision}${before}`
      : undated;
    const problem =
      from === undefined
        ? `${new Date(dateMs).toISOString()} is before the dated history: ${cause}`
        : `no revision from ${from} on is dated after ${new Date(dateMs).toISOString()}`;
    const message = `${problem}. By their numbers, revisions ${oldest} to ${counters.revision} can be read${oldest > 1 ? "; older ones are compacted, but a backup may have them" : ""}`;
    throw new CaucusError("compacted", message, { oldestRevision: oldest });
  },
};
