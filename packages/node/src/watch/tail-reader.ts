/**
 * Follows the latest revisions for all watches that are up to date. Each event is read once, however
 * many of them want it. A watch that can't take an event now, or needs more than one message for a
 * revision, leaves: it goes on from exactly there by itself, and comes back when it has caught up.
 */

import {
  isWithinReach,
  type KeyEvent,
  type OpenDeletion,
  openDeletion,
  type RevisionEvents,
  readCounters,
  readEvents,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import { beginOf, type OpenWatch } from "./open-watch.ts";
import { RangeIndex } from "./range-index.ts";
import { isWanted, SharedMessages, type WatchQuery } from "./watch-events.ts";

/** Number of parts of revisions that one step reads. At least 2 (see `#readOn`). */
const PARTS_MAX = 32;

/** The watches that ask for the same. */
interface Group {
  readonly query: WatchQuery;
  readonly watches: Set<OpenWatch>;
}

export interface TailReaderParts {
  readonly state: StateReader;
  readonly nowMs: () => number;
  /** Called with each watch that has to go on by itself. */
  readonly left: (watch: OpenWatch) => void;
}

export class TailReader {
  readonly #parts: TailReaderParts;
  readonly #groups = new Map<string, Group>();
  readonly #index = new RangeIndex<Group>();
  readonly #members = new Map<OpenWatch, Group>();
  /** Watches that came while a revision was being told. */
  readonly #arrived = new Set<OpenWatch>();
  #next: { readonly revision: number; readonly part: number } = { revision: 1, part: 0 };
  #isTelling = false;
  #passed = 0;

  constructor(parts: TailReaderParts) {
    this.#parts = parts;
  }

  /** Everything up to this revision has been told to the watches here. */
  get passed(): number {
    return this.#passed;
  }

  get size(): number {
    return this.#members.size;
  }

  has(watch: OpenWatch): boolean {
    return this.#members.has(watch);
  }

  /** Takes a watch that has been told everything up to {@link passed}. */
  add(watch: OpenWatch): void {
    if (this.#isTelling || this.#next.part > 0) this.#arrived.add(watch);
    else if (watch.next.revision <= this.#passed) this.#parts.left(watch);
    else this.#join(watch);
  }

  remove(watch: OpenWatch): void {
    this.#arrived.delete(watch);
    const group = this.#members.get(watch);
    if (group === undefined) return;
    this.#members.delete(watch);
    group.watches.delete(watch);
    if (group.watches.size > 0) return;
    this.#groups.delete(textOf(group.query));
    this.#index.remove(group.query.range, group);
  }

  /** Tells what is new, in small steps. Ends when there is nothing new. */
  *read(): Generator<void> {
    for (;;) {
      this.#welcome();
      const { history, level, revision: latest } = readCounters(this.#parts.state);
      // Below state level 3, there is no history. When it begins, older positions are compacted.
      if (level < STATE_LEVEL.history) return;
      const { part, revision } = this.#next;
      if (revision > latest && part === 0) return;
      if (this.#members.size === 0) this.#passTo(latest);
      else if (revision < history.compactedRevision) {
        // The node has installed a snapshot. Whether a watch can go on depends on what it has seen.
        for (const watch of [...this.#members.keys()]) this.#dismiss(watch, revision);
        this.#passTo(latest);
      } else yield* this.#readOn(latest);
    }
  }

  *#readOn(latest: number): Generator<void> {
    const parts = readEvents(this.#parts.state, this.#next, PARTS_MAX);
    const isAll = parts.length < PARTS_MAX;
    const deletion = openDeletion(this.#parts.state);
    for (const [place, part] of parts.entries()) {
      if (part.revision === deletion?.revision) return this.#passOpen(deletion);
      const following = parts[place + 1];
      const isCut = following === undefined && !isAll;
      // The next step shows whether the revision has more parts.
      if (isCut && part.part === 0) return;
      this.#passed = part.revision - 1;
      if (part.part > 0 || following?.revision === part.revision) {
        for (const group of this.#choose(part).keys()) this.#dismissAll(group, part.revision);
        this.#next = { revision: part.revision, part: part.part + 1 };
      } else {
        yield* this.#tell(part);
        this.#passTo(part.revision);
        this.#welcome();
      }
      yield;
    }
    if (isAll) this.#passTo(latest);
  }

  /** N355: the watches that an open deletion concerns read it by themselves, and the others go on. */
  #passOpen(deletion: OpenDeletion): void {
    for (const group of [...this.#groups.values()])
      if (isWithinReach(deletion, group.query.range)) this.#dismissAll(group, deletion.revision);
    this.#passTo(deletion.revision);
  }

  /** Tells a revision that has one part. */
  *#tell(part: RevisionEvents): Generator<void> {
    const { nowMs, state } = this.#parts;
    const { revision } = part;
    const chosen = [...this.#choose(part)];
    if (chosen.length === 0) return;
    if (revision < readCounters(state).history.compactedRevision) {
      for (const [group] of chosen) this.#dismissAll(group, revision);
      return;
    }
    const messages = new SharedMessages(state, part);
    const told = chosen.map(
      ([group, events]) => [group, messages.get(events, group.query.previous)] as const,
    );
    this.#isTelling = true;
    for (const [{ watches }, message] of told) {
      for (const watch of watches) {
        if (watch.next.revision > revision) continue;
        const isTold =
          message !== undefined && !watch.isFull && watch.tell(message, nowMs()) !== "declined";
        if (isTold) watch.next = beginOf(revision + 1);
        else this.#dismiss(watch, revision);
        yield;
      }
    }
    this.#isTelling = false;
  }

  #choose({ events }: RevisionEvents): ReadonlyMap<Group, readonly KeyEvent[]> {
    const chosen = new Map<Group, KeyEvent[]>();
    for (const event of events) {
      for (const group of this.#index.find(event.key)) {
        if (!isWanted(group.query, event)) continue;
        const known = chosen.get(group);
        if (known === undefined) chosen.set(group, [event]);
        else known.push(event);
      }
    }
    return chosen;
  }

  #passTo(revision: number): void {
    this.#passed = revision;
    this.#next = { revision: revision + 1, part: 0 };
  }

  #welcome(): void {
    if (this.#next.part > 0) return;
    for (const watch of this.#arrived) {
      this.#arrived.delete(watch);
      this.add(watch);
    }
  }

  #join(watch: OpenWatch): void {
    const text = textOf(watch.query);
    let group = this.#groups.get(text);
    if (group === undefined) {
      group = { query: watch.query, watches: new Set() };
      this.#groups.set(text, group);
      this.#index.add(group.query.range, group);
    }
    group.watches.add(watch);
    this.#members.set(watch, group);
  }

  #dismissAll({ watches }: Group, revision: number): void {
    for (const watch of [...watches]) {
      if (watch.next.revision <= revision) this.#dismiss(watch, revision);
    }
  }

  /** Every watch here has been told everything before `revision`. */
  #dismiss(watch: OpenWatch, revision: number): void {
    this.remove(watch);
    if (watch.next.revision < revision) watch.next = beginOf(revision);
    this.#parts.left(watch);
  }
}

function textOf({ deletes, previous, puts, range }: WatchQuery): string {
  const { from, to } = range;
  const [begin, end] = [from, to].map((key) => key && Buffer.from(key).toString("base64"));
  return [begin, end ?? "-", puts, deletes, previous].join();
}
