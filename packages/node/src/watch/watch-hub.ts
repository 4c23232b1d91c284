/**
 * All watches of one node. Every watch is fed from the history of the node's own state, so a change
 * of leader, a snapshot that was installed or a slow client need no rules of their own
 * (docs/design/watches.md).
 *
 * N75: a watch gets each event that it asked for once, in order, and all events of a revision
 * together.
 * N76: a mark comes after every event up to its revision, and none of them follows.
 * N77: a watch whose next events are no longer kept ends, and learns the oldest revision.
 * N370: what several watches want is read once.
 * N78: watches share a small part of the node's time. One whose client does not read costs nothing.
 */

import { CaucusError, Ceiling } from "@caucus/base";
import {
  compareBytes,
  currentRevision,
  deletionIn,
  EventIndex,
  type KeyRange,
  readAppliedPosition,
  readCounters,
  readStateLevel,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import type { KeyWatch, WatchEnd, WatchRequest, WatchSink } from "../api/key-watch.ts";
import type { WatchCounts } from "../api/node-metrics.ts";
import { BatchReader } from "./batch-reader.ts";
import type { Feed } from "./feed.ts";
import { Heap } from "./heap.ts";
import { LinkedList } from "./linked-list.ts";
import { OpenWatch } from "./open-watch.ts";
import { isToldEarlier, nextRoundMs, roundMsOf } from "./rounds.ts";
import { Stragglers } from "./stragglers.ts";
import { TailReader } from "./tail-reader.ts";
import { type Batch, beginOf } from "./watch-events.ts";

/** A watch that was told nothing for this long gets a mark, in ms. */
const QUIET_MS = 10_000;

/** The default time per turn of the event loop, in ms. */
const TURN_MS = 4;

/** An unused index is kept for longer than the 10 minutes after which a blocking query comes again. */
const INDEX_KEPT_MS = 660_000;

/** What no watch has read for so long, or twice as long, leaves the cache. */
const CACHE_KEPT_MS = 5_000;

/** So much of what a watch is told first stays in the cache, for others that are about to open. */
const FIRST_BYTES_KEPT: number = 16 * 1_024;

export interface WatchHubParts {
  readonly state: StateReader;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Runs `work` soon, but not within this call, when it is the turn of the watches. */
  readonly turn: (work: () => void) => void;
  /** Calls `run` once, after about so many ms. */
  readonly after: (delayMs: number, run: () => void) => void;
  /** For how long that work may run now, in ms. */
  readonly turnMs?: () => number;
  readonly watchesMax: number;
}

export class WatchHub {
  readonly #ceiling = new Ceiling();
  readonly #parts: WatchHubParts;
  readonly #tail: TailReader;
  readonly #open = new Set<OpenWatch>();
  readonly #ofStrangers = new Set<OpenWatch>();
  /** Watches that began "now" when the node had no state yet. */
  readonly #unplaced = new Set<OpenWatch>();
  /** Watches that have been told all that there is for them. Their positions move only when they wake. */
  readonly #idle = new Map<Feed, LinkedList<OpenWatch>>();
  /** Idle watches that are owed a mark at a revision which is still to come. */
  readonly #early = new Heap<OpenWatch>((one, other) => markedAt(one) < markedAt(other));
  /** N355: watches that stand before a deletion, in the order in which it passes their ranges. */
  readonly #parked = new Heap<OpenWatch>(isPassedEarlier);
  /** Watches that keep up, and have something to be told. No long read comes before their turns. */
  readonly #woken = new LinkedList<OpenWatch>();
  /** N371: the same for those of a crowd. */
  readonly #paced = new Heap<OpenWatch>(isToldEarlier);
  /** Watches that are behind and can take more, in the order of their turns. */
  readonly #behind = new LinkedList<OpenWatch>();
  readonly #stragglers = new Stragglers();
  #reader: BatchReader;
  #reading: { readonly watch: OpenWatch; readonly steps: Generator<void> } | undefined;
  #index: EventIndex | undefined;
  #indexUsedMs = 0;
  #agedMs = 0;
  #alarmMs: number = Number.POSITIVE_INFINITY;
  #isScheduled = false;
  #obstacle: string | undefined;
  #error: CaucusError | undefined;

  constructor(parts: WatchHubParts) {
    const { state } = parts;
    this.#parts = parts;
    this.#reader = new BatchReader(state, 0, this.#useIndex);
    this.#tail = new TailReader({
      state,
      found: (part) => this.#reader.cache.keep(part),
      wake: (feeds) => this.#wakeFeeds(feeds),
    });
  }

  /** Call this when the allowance of the caches has fallen. */
  shrink(): void {
    this.#reader.cache.shrink();
    this.#index?.shrink();
  }

  counts(): WatchCounts {
    let upToDate = this.#woken.size + this.#paced.size;
    for (const { size } of this.#idle.values()) upToDate += size;
    return { open: this.#open.size, behind: this.#open.size - upToDate };
  }

  /**
   * Every watch begins here, and can be ended with {@link end}.
   * @throws CaucusError `overloaded`, or the error with which all watches have ended
   */
  open(request: WatchRequest, sink: WatchSink): KeyWatch {
    const { nowMs, state, watchesMax } = this.#parts;
    if (this.#error !== undefined) throw this.#error;
    const ceiling = this.#ceiling.forNext(this.#open.size, watchesMax);
    const max = sink.isStream ? ceiling : watchesMax;
    if (this.#open.size >= max) {
      const error = tooManyWatches(max, max < watchesMax);
      const [oldest] = this.#ofStrangers;
      if (oldest === undefined || sink.isOfStranger === true) throw error;
      this.#close(oldest, { kind: "failed", error });
    }
    const { deletes = true, previous = false, puts = true, records = true } = request;
    const { connection = 0, range, revision } = request;
    const counters = readCounters(state);
    const next = beginOf(revision ?? counters.revision + 1);
    const feed = this.#tail.join({ range, puts, deletes, records, previous });
    const watch = new OpenWatch(feed, connection, next, sink, nowMs());
    watch.isBegunTooLate = next.revision < counters.history.compactedRevision;
    this.#open.add(watch);
    if (sink.isOfStranger === true) this.#ofStrangers.add(watch);
    const isPlaced = revision !== undefined || this.#tail.passed > 0 || this.#hasState();
    if (!isPlaced) this.#unplaced.add(watch);
    if (!this.#rest(watch)) this.#fallBehind(watch);
    return {
      position: isPlaced ? next.revision - 1 : undefined,
      resume: () => this.#resume(watch),
      mark: () => this.#askForMark(watch, currentRevision(state)),
      close: () => this.#close(watch, undefined),
      awaitsDeletion: () =>
        deletes && watch.next.revision <= (deletionIn(state, range)?.revision ?? 0),
    };
  }

  /** Call when the state has changed. */
  changed(): void {
    if (this.#open.size > 0) this.#schedule();
  }

  /**
   * N187: whether the watches that keep up have been told all that a compaction up to
   * `revision` would take away. They wait for no client, so this soon holds.
   */
  mayCompact(revision: number): boolean {
    const { nowMs, state } = this.#parts;
    if (this.#open.size === 0 || readStateLevel(state) < STATE_LEVEL.history) return true;
    const needed = Math.min(revision, currentRevision(state));
    const isUntold = ({ next }: OpenWatch): boolean => next.revision <= needed;
    for (const watch of this.#paced.filter(isUntold)) this.#wake(watch);
    const isTold = this.#tail.hasRead(needed) && !this.#isUnparked() && !this.#woken.some(isUntold);
    if (isTold) return !this.#stragglers.need(needed, nowMs());
    this.#schedule();
    return false;
  }

  /**
   * Call about once a second. `obstacle`: why this node may not learn of changes now, as a sentence.
   * All watches are then told so at once, and again in the place of marks.
   */
  beat(obstacle: string | undefined): void {
    const isNew = obstacle !== undefined && this.#obstacle === undefined;
    const isOver = obstacle === undefined && this.#obstacle !== undefined;
    const nowMs = this.#parts.nowMs();
    this.#obstacle = obstacle;
    if (nowMs - this.#indexUsedMs > INDEX_KEPT_MS) this.#index = undefined;
    if (nowMs - this.#agedMs >= CACHE_KEPT_MS) {
      this.#agedMs = nowMs;
      this.#reader.cache.age();
    }
    for (const watch of this.#open) {
      if (isNew) watch.isWarned = false;
      const isOwed = isOver && watch.mark !== undefined;
      if (isOwed || this.#isDue(watch, nowMs)) this.#askForMark(watch, 0);
    }
  }

  /** Ends the watches whose range `isMeant` selects. */
  end(error: CaucusError, isMeant: (range: KeyRange) => boolean): void {
    for (const watch of this.#open) {
      if (isMeant(watch.feed.query.range)) this.#close(watch, { kind: "failed", error });
    }
  }

  /** Ends all watches. From now on, new ones are refused with the same error. */
  stop(error: CaucusError): void {
    this.#error ??= error;
    this.end(this.#error, () => true);
  }

  #hasState(): boolean {
    return readAppliedPosition(this.#parts.state).index > 0;
  }

  /** The last revision that a watch may be told now. */
  #upTo({ feed, next }: OpenWatch): number {
    const barrier = this.#tail.barrierOf(feed.query);
    return barrier !== undefined && next.revision <= barrier ? barrier - 1 : this.#tail.passed;
  }

  #close(watch: OpenWatch, reason: WatchEnd | undefined): void {
    if (!this.#open.delete(watch)) return;
    this.#activate(watch);
    this.#ofStrangers.delete(watch);
    this.#unplaced.delete(watch);
    watch.list?.delete(watch);
    this.#stragglers.delete(watch);
    this.#tail.leave(watch.feed);
    if (watch.feed.watches === 0) this.#idle.delete(watch.feed);
    if (this.#reading?.watch === watch) this.#reading = undefined;
    watch.close(reason);
  }

  /** Lets a watch wait at no cost. Returns false if it has more to be told. */
  #rest(watch: OpenWatch): boolean {
    const { feed } = watch;
    if (watch.next.revision <= this.#upTo(watch)) return false;
    this.#stragglers.delete(watch);
    if (this.#tail.barrierOf(feed.query) === watch.next.revision) {
      watch.stage = "parked";
      this.#parked.add(watch);
      return true;
    }
    watch.stage = "idle";
    if (!this.#idle.has(feed)) this.#idle.set(feed, new LinkedList());
    this.#idle.get(feed)?.add(watch);
    if (watch.mark !== undefined && markedAt(watch) > this.#tail.passed) this.#early.add(watch);
    return true;
  }

  #activate(watch: OpenWatch): void {
    if (watch.stage === "parked") this.#parked.delete(watch);
    else if (watch.stage === "paced") this.#paced.delete(watch);
    else if (watch.stage === "idle") {
      watch.list?.delete(watch);
      this.#early.delete(watch);
      const upTo = this.#upTo(watch);
      if (watch.next.revision <= upTo) watch.next = beginOf(upTo + 1);
    }
    watch.stage = "active";
  }

  #wake(watch: OpenWatch): void {
    if (watch.stage === "active") return;
    this.#activate(watch);
    if (watch.isFull) this.#fallBehind(watch);
    else this.#woken.add(watch);
  }

  #wakeFeeds(feeds: ReadonlySet<Feed>): void {
    const roundMs = roundMsOf(feeds);
    for (const feed of feeds) {
      const idle = this.#idle.get(feed);
      for (let watch = idle?.first; watch !== undefined; watch = idle?.first) {
        if (roundMs === 0 || watch.isFull) this.#wake(watch);
        else {
          this.#activate(watch);
          watch.stage = "paced";
          watch.dueMs = nextRoundMs(watch, roundMs);
          this.#paced.add(watch);
        }
      }
    }
  }

  /** Its turn comes once its sink can take more. */
  #fallBehind(watch: OpenWatch): void {
    this.#stragglers.add(watch, this.#parts.nowMs());
    if (watch.isFull) return;
    this.#behind.add(watch);
    this.#schedule();
  }

  #resume(watch: OpenWatch): void {
    if (!watch.isOpen || !watch.isFull) return;
    watch.resume();
    if (watch.stage === "active") this.#behind.add(watch);
    else if (watch.mark !== undefined) this.#wake(watch);
    else return;
    this.#schedule();
  }

  #askForMark(watch: OpenWatch, revision: number): void {
    if (!watch.isOpen) return;
    // It must leave the heap before its place there changes.
    this.#early.delete(watch);
    watch.mark = Math.max(revision, watch.mark ?? 0);
    if (watch.isFull) return;
    this.#wake(watch);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.turn(() => {
      this.#isScheduled = false;
      try {
        this.#work();
      } catch (thrown) {
        // The state is damaged. Whatever follows would be incomplete.
        this.stop(CaucusError.from(thrown));
      }
    });
  }

  #work(): void {
    const { nowMs, state } = this.#parts;
    if (this.#open.size === 0) return;
    const turnMs = this.#parts.turnMs?.() ?? TURN_MS;
    const endMs = nowMs() + turnMs;
    // No kind of work starves the next: each has at least half a turn.
    const hasMore = (step: () => boolean): boolean => {
      const untilMs = Math.max(endMs, nowMs() + turnMs / 2);
      while (step()) if (nowMs() >= untilMs) return true;
      return false;
    };
    const { compactedRevision } = readCounters(state).history;
    if (compactedRevision !== this.#reader.compactedRevision)
      this.#reader = new BatchReader(state, compactedRevision, this.#useIndex);
    if (this.#unplaced.size > 0 && this.#hasState()) this.#placeAll();
    const left = [
      hasMore(() => this.#tail.step()),
      hasMore(() => this.#serveWoken()),
      hasMore(() => this.#serveBehind()),
    ];
    if (left.includes(true)) this.#schedule();
    else this.#setAlarm(this.#paced.first?.dueMs ?? Number.POSITIVE_INFINITY);
  }

  #setAlarm(dueMs: number): void {
    if (dueMs >= this.#alarmMs) return;
    this.#alarmMs = dueMs;
    this.#parts.after(Math.max(1, Math.ceil(dueMs - this.#parts.nowMs())), () => {
      if (this.#alarmMs === dueMs) this.#alarmMs = Number.POSITIVE_INFINITY;
      this.#schedule();
    });
  }

  #placeAll(): void {
    const next = beginOf(currentRevision(this.#parts.state) + 1);
    for (const watch of this.#unplaced) {
      this.#unplaced.delete(watch);
      this.#wake(watch);
      watch.next = next;
    }
  }

  /** Whether the deletion has passed the first watch that waits for it. */
  #isUnparked(): boolean {
    const { first } = this.#parked;
    return first !== undefined && first.next.revision <= this.#upTo(first);
  }

  /** A watch whose wait is over: for a deletion, for the revision of its mark, or for its round. */
  #dueWatch(): OpenWatch | undefined {
    if (this.#isUnparked()) return this.#parked.first;
    const [early, paced] = [this.#early.first, this.#paced.first];
    if (early && markedAt(early) <= this.#tail.passed) return early;
    return paced && paced.dueMs <= this.#parts.nowMs() ? paced : undefined;
  }

  /** Takes one step. Returns false if there is none. */
  #serveWoken(): boolean {
    const due = this.#dueWatch();
    if (due !== undefined) this.#wake(due);
    const watch = this.#woken.first;
    if (watch === undefined) return due !== undefined;
    this.#woken.delete(watch);
    // What the first step has read of a large revision is in the cache when the watch begins again.
    const isDone = this.#serve(watch).next().done === true;
    if (!watch.isOpen || this.#rest(watch)) return true;
    if (isDone && !watch.isFull) this.#woken.add(watch);
    else this.#fallBehind(watch);
    return true;
  }

  /** Takes one step. Returns false if there is none. */
  #serveBehind(): boolean {
    if (this.#reading === undefined) {
      const watch = this.#behind.first;
      if (watch === undefined) return false;
      this.#behind.delete(watch);
      this.#reading = { watch, steps: this.#serve(watch) };
    }
    const { steps, watch } = this.#reading;
    if (steps.next().done !== true) return true;
    this.#reading = undefined;
    if (watch.isOpen && !this.#rest(watch) && !watch.isFull) this.#behind.add(watch);
    return true;
  }

  /** Tells a watch its next batch, and the mark that it is owed. */
  *#serve(watch: OpenWatch): Generator<void> {
    const { nowMs, state } = this.#parts;
    const { feed, mark = 0 } = watch;
    const last = this.#upTo(watch);
    if (!watch.isBegunTooLate) watch.next = feed.skip(watch.next, last);
    // A sink that each batch fills would otherwise never have room for the mark.
    if (mark > 0 && mark < watch.next.revision && watch.next.revision <= last)
      this.#giveMark(watch);
    if (watch.next.revision <= last && !watch.isFull) {
      const batch = yield* this.#reader.read(watch, last);
      if (batch === undefined) {
        const oldest = readCounters(state).history.compactedRevision;
        return this.#close(watch, { kind: "compacted", oldest });
      }
      const from = watch.next;
      watch.tellBatch(batch, nowMs());
      if (this.#isAlone(watch, batch)) this.#reader.forget(watch, from, batch);
      watch.next = feed.skip(watch.next, last);
    }
    if (!watch.isFull) this.#giveMark(watch);
  }

  /** N370: what outlives two collections of young objects costs a full one, which holds up every client. */
  #isAlone({ feed, toldBytes }: OpenWatch, { messages }: Batch): boolean {
    const key = messages[0]?.events[0]?.key;
    if (feed.watches > 1 || toldBytes <= FIRST_BYTES_KEPT || key === undefined) return false;
    return this.#tail.feedsOf(key).length === 1;
  }

  readonly #useIndex = (): EventIndex => {
    this.#indexUsedMs = this.#parts.nowMs();
    this.#index ??= new EventIndex(this.#parts.state);
    return this.#index;
  };

  #isDue({ isWarned, toldMs }: OpenWatch, nowMs: number): boolean {
    return toldMs <= nowMs - QUIET_MS || (this.#obstacle !== undefined && !isWarned);
  }

  #giveMark(watch: OpenWatch): void {
    const wanted = watch.mark;
    if (wanted === undefined) return;
    const nowMs = this.#parts.nowMs();
    const isDue = this.#isDue(watch, nowMs);
    const revision = watch.next.revision - 1;
    const reason = this.#unplaced.has(watch)
      ? "this node has no state yet"
      : (this.#obstacle ?? whyTooEarly(revision + 1, currentRevision(this.#parts.state)));
    if (reason !== undefined) {
      if (!isDue) return;
      watch.tell({ kind: "waiting", reason }, nowMs);
      if (wanted === 0) watch.mark = undefined;
    } else if (revision >= wanted || isDue) {
      const isTaken = watch.tell({ kind: "mark", revision }, nowMs) !== "declined";
      if (isTaken && revision >= wanted) watch.mark = undefined;
    }
  }
}

function tooManyWatches(max: number, isMemoryShort: boolean): CaucusError {
  if (!isMemoryShort) return CaucusError.overloaded(`${max} watches are already open`);
  const limit = `${max} watches are already open, and this node is near its limit of memory_mb; use another node, or give this one more memory`;
  return CaucusError.overloaded(limit, { reason: "memory_limit" });
}

function markedAt({ mark = 0, next }: OpenWatch): number {
  return Math.max(mark, next.revision - 1);
}

function isPassedEarlier(one: OpenWatch, other: OpenWatch): boolean {
  const [end, otherEnd] = [one.feed.query.range.to, other.feed.query.range.to];
  if (one.next.revision !== other.next.revision) return one.next.revision < other.next.revision;
  return end !== undefined && (otherEnd === undefined || compareBytes(end, otherEnd) < 0);
}

/** Nobody can say yet that a watch which begins far ahead has missed nothing. */
function whyTooEarly(first: number, latest: number): string | undefined {
  if (first <= latest + 1) return undefined;
  return `the watch begins at revision ${first}, and the latest one is ${latest}`;
}

export type { WatchCounts };
