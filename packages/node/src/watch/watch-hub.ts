/**
 * All watches of one node. Every watch is fed from the history of the node's own state, so a change
 * of leader, a snapshot that was installed or a slow client need no rules of their own
 * (docs/design/state.md).
 *
 * N75: a watch gets each event that it asked for once, in order, and all events of a revision
 * together.
 * N76: a mark comes after every event up to its revision, and none of them follows.
 * N77: a watch whose next events are no longer kept ends, and learns the oldest revision.
 * N78: watches share a small part of the node's time. One whose client does not read costs nothing.
 */

import { CaucusError } from "@caucus/base";
import {
  currentRevision,
  deletionIn,
  EventIndex,
  type KeyRange,
  readAppliedPosition,
  readStateLevel,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import type { KeyWatch, WatchEnd, WatchRequest, WatchSink } from "../api/key-watch.ts";
import type { WatchCounts } from "../api/node-metrics.ts";
import type { Readers } from "../runtime/readers.ts";
import { HistoryReader, type ReadOutcome } from "./history-reader.ts";
import { beginOf, OpenWatch } from "./open-watch.ts";
import { Replays } from "./replays.ts";
import { Stragglers } from "./stragglers.ts";
import { TailReader } from "./tail-reader.ts";

/** A watch that was told nothing for this long gets a mark, in ms. */
const QUIET_MS = 10_000;

/** The default time per turn of the event loop, in ms. Watches that are up to date are served first. */
const TURN_MS = 4;

/** An unused index is kept for longer than the 10 minutes after which a blocking query comes again. */
const INDEX_KEPT_MS = 660_000;

export interface WatchHubParts {
  readonly state: StateReader;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Runs `work` soon, but not within this call, when it is the turn of the watches. */
  readonly turn: (work: () => void) => void;
  /** For how long that work may run now, in ms. */
  readonly turnMs?: () => number;
  readonly watchesMax: number;
  readonly readers?: Readers | undefined;
}

export class WatchHub {
  readonly #parts: WatchHubParts;
  readonly #tip: TailReader;
  readonly #open = new Set<OpenWatch>();
  readonly #ofStrangers = new Set<OpenWatch>();
  /** Watches that began "now" when the node had no state yet. */
  readonly #unplaced = new Set<OpenWatch>();
  /** Watches that are behind and can take more, in the order of their turns. */
  readonly #behind = new Set<OpenWatch>();
  /** N355: watches that stand before an open deletion, until it has passed their range. */
  readonly #parked = new Set<OpenWatch>();
  /** Watches that get a mark as soon as they have reached the given revision. */
  readonly #marks = new Map<OpenWatch, number>();
  readonly #stragglers = new Stragglers();
  readonly #replays: Replays;
  #telling: Generator<void> | undefined;
  #reading: { readonly watch: OpenWatch; readonly steps: Generator<void, ReadOutcome> } | undefined;
  #index: EventIndex | undefined;
  #indexUsedMs = 0;
  #isScheduled = false;
  #obstacle: string | undefined;
  #error: CaucusError | undefined;

  constructor(parts: WatchHubParts) {
    const { nowMs, state } = parts;
    this.#parts = parts;
    this.#tip = new TailReader({ state, nowMs, left: (watch) => this.#fallBehind(watch) });
    const upTo = (watch: OpenWatch): number => this.#upTo(watch);
    this.#replays = new Replays({ ...parts, upTo, loaded: (watch) => this.#goOn(watch) });
  }

  counts(): WatchCounts {
    return { open: this.#open.size, behind: this.#open.size - this.#tip.size };
  }

  /**
   * Every watch begins here, and can be ended with {@link end}.
   * @throws CaucusError `overloaded`, or the error with which all watches have ended
   */
  open(request: WatchRequest, sink: WatchSink): KeyWatch {
    const { nowMs, state, watchesMax } = this.#parts;
    if (this.#error !== undefined) throw this.#error;
    if (this.#open.size >= watchesMax) {
      const error = CaucusError.overloaded(`${watchesMax} watches are already open`);
      const [oldest] = this.#ofStrangers;
      if (oldest === undefined || sink.isOfStranger === true) throw error;
      this.#close(oldest, { kind: "failed", error });
    }
    const { deletes = true, previous = false, puts = true, range, revision } = request;
    const next = beginOf(revision ?? currentRevision(state) + 1);
    const watch = new OpenWatch({ range, puts, deletes, previous }, next, sink, nowMs());
    this.#open.add(watch);
    if (sink.isOfStranger === true) this.#ofStrangers.add(watch);
    const isPlaced = revision !== undefined || this.#hasState();
    if (!isPlaced) this.#unplaced.add(watch);
    // In a long queue, a watch would fall behind, and read alone what all others have skipped. Only a
    // reader with watches is up to date itself.
    else if (next.revision > currentRevision(state) && this.#tip.size > 0) this.#tip.add(watch);
    else this.#fallBehind(watch);
    return {
      position: isPlaced ? next.revision - 1 : undefined,
      resume: () => this.#resume(watch),
      mark: () => this.#askForMark(watch, currentRevision(state)),
      close: () => this.#close(watch, undefined),
      awaitsDeletion: () => this.#barrierOf(watch) !== undefined,
    };
  }

  /** Call when the state has changed. */
  changed(): void {
    if (this.#open.size > 0) this.#schedule();
    for (const watch of this.#parked) {
      if (this.#barrierOf(watch) === watch.next.revision) continue;
      this.#parked.delete(watch);
      this.#fallBehind(watch);
    }
  }

  /**
   * N187: whether the watches that keep up have been told all that a compaction up to
   * `revision` would take away. The shared reader waits for no client, so this soon holds.
   */
  mayCompact(revision: number): boolean {
    const { nowMs, state } = this.#parts;
    if (this.#open.size === 0 || readStateLevel(state) < STATE_LEVEL.history) return true;
    const needed = Math.min(revision, currentRevision(state));
    if (this.#tip.passed >= needed) return !this.#stragglers.need(needed, nowMs());
    this.#schedule();
    return false;
  }

  /**
   * Call about once a second. `obstacle`: why this node may not learn of changes now, as a sentence.
   * All watches are then told so at once, and again in the place of marks.
   */
  beat(obstacle: string | undefined): void {
    const isNew = obstacle !== undefined && this.#obstacle === undefined;
    this.#obstacle = obstacle;
    if (this.#parts.nowMs() - this.#indexUsedMs > INDEX_KEPT_MS) this.#index = undefined;
    const nowMs = this.#parts.nowMs();
    for (const watch of this.#open) {
      if (isNew) watch.isWarned = false;
      if (this.#isDue(watch, nowMs)) this.#askForMark(watch, 0);
    }
  }

  /** Ends the watches whose range `isMeant` selects. */
  end(error: CaucusError, isMeant: (range: KeyRange) => boolean): void {
    for (const watch of this.#open) {
      if (isMeant(watch.query.range)) this.#close(watch, { kind: "failed", error });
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

  /** The revision of the open deletion, if the watch wants events of it that are not written yet. */
  #barrierOf({ next, query }: OpenWatch): number | undefined {
    const revision = deletionIn(this.#parts.state, query.range)?.revision;
    return query.deletes && revision !== undefined && next.revision <= revision
      ? revision
      : undefined;
  }

  /** The last revision that a watch may read by itself. */
  #upTo(watch: OpenWatch): number {
    return Math.min(this.#tip.passed, (this.#barrierOf(watch) ?? Number.POSITIVE_INFINITY) - 1);
  }

  #close(watch: OpenWatch, reason: WatchEnd | undefined): void {
    this.#open.delete(watch);
    this.#ofStrangers.delete(watch);
    this.#unplaced.delete(watch);
    this.#behind.delete(watch);
    this.#parked.delete(watch);
    this.#marks.delete(watch);
    this.#stragglers.delete(watch);
    this.#replays.delete(watch);
    this.#tip.remove(watch);
    if (this.#reading?.watch === watch) this.#reading = undefined;
    watch.close(reason);
  }

  #resume(watch: OpenWatch): void {
    if (!watch.isOpen || !watch.isFull) return;
    watch.resume();
    if (this.#tip.has(watch) || this.#parked.has(watch)) {
      if (this.#marks.has(watch)) this.#schedule();
    } else this.#goOn(watch);
  }

  #fallBehind(watch: OpenWatch): void {
    this.#stragglers.add(watch, this.#parts.nowMs());
    this.#goOn(watch);
  }

  /** Lets a watch go on by itself, unless its sink is full: `resume` then calls this again. */
  #goOn(watch: OpenWatch): void {
    if (watch.isFull || this.#unplaced.has(watch)) return;
    this.#behind.add(watch);
    this.#schedule();
  }

  #askForMark(watch: OpenWatch, revision: number): void {
    if (!watch.isOpen) return;
    this.#marks.set(watch, Math.max(revision, this.#marks.get(watch) ?? 0));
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
    const { nowMs } = this.#parts;
    const beginMs = nowMs();
    const turnMs = this.#parts.turnMs?.() ?? TURN_MS;
    if (this.#unplaced.size > 0 && this.#hasState()) this.#placeAll();
    this.#telling ??= this.#tip.read();
    do {
      if (this.#telling.next().done) this.#telling = undefined;
    } while (this.#telling !== undefined && nowMs() < beginMs + turnMs);
    while (this.#readNext() && nowMs() < beginMs + turnMs);
    this.#giveMarks(beginMs + 2 * TURN_MS);
    if (this.#telling !== undefined || this.#reading !== undefined || this.#behind.size > 0) {
      this.#schedule();
    }
  }

  #placeAll(): void {
    const next = beginOf(currentRevision(this.#parts.state) + 1);
    for (const watch of this.#unplaced) {
      this.#unplaced.delete(watch);
      watch.next = next;
      this.#goOn(watch);
    }
  }

  /** Reads a little for the watch whose turn it is. Returns false if there is none. */
  #readNext(): boolean {
    if (this.#reading === undefined) {
      const [watch] = this.#behind;
      if (watch === undefined) return false;
      this.#behind.delete(watch);
      const reader = new HistoryReader(this.#parts.state, watch, this.#parts.nowMs, this.#useIndex);
      const steps = this.#replays.read(watch) ?? reader.read(() => this.#upTo(watch));
      this.#reading = { watch, steps };
    }
    const { steps, watch } = this.#reading;
    const step = steps.next();
    if (step.done !== true) return true;
    this.#reading = undefined;
    const outcome = step.value;
    switch (outcome.kind) {
      case "reached":
        watch.replayedBytes = 0;
        this.#stragglers.delete(watch);
        if (this.#barrierOf(watch) === watch.next.revision) this.#parked.add(watch);
        else this.#tip.add(watch);
        break;
      case "interrupted":
        this.#behind.add(watch);
        break;
      case "compacted":
        this.#close(watch, outcome);
        break;
      default:
        break;
    }
    return true;
  }

  readonly #useIndex = (): EventIndex => {
    this.#indexUsedMs = this.#parts.nowMs();
    this.#index ??= new EventIndex(this.#parts.state);
    return this.#index;
  };

  #giveMarks(endMs: number): void {
    const { nowMs, state } = this.#parts;
    const latest = currentRevision(state);
    for (const [watch, revision] of this.#marks) {
      if (!watch.isFull) this.#giveMark(watch, revision, latest);
      if (nowMs() < endMs) continue;
      this.#schedule();
      return;
    }
  }

  #isDue({ isWarned, toldMs }: OpenWatch, nowMs: number): boolean {
    return toldMs <= nowMs - QUIET_MS || (this.#obstacle !== undefined && !isWarned);
  }

  /** `wanted`: the revision that the mark must have, unless the watch has been quiet for long. */
  #giveMark(watch: OpenWatch, wanted: number, latest: number): void {
    const nowMs = this.#parts.nowMs();
    const isDue = this.#isDue(watch, nowMs);
    const own = watch.next.revision - 1;
    const revision = this.#tip.has(watch) ? Math.max(own, this.#tip.passed) : own;
    const reason = this.#unplaced.has(watch)
      ? "this node has no state yet"
      : (this.#obstacle ?? whyTooEarly(revision + 1, latest));
    if (reason !== undefined) {
      if (!isDue) return;
      watch.tell({ kind: "waiting", reason }, nowMs);
      if (wanted === 0) this.#marks.delete(watch);
    } else if (revision >= wanted || isDue) {
      const isTaken = watch.tell({ kind: "mark", revision }, nowMs) !== "declined";
      if (isTaken && revision >= wanted) this.#marks.delete(watch);
    }
  }
}

/** Nobody can say yet that a watch which begins far ahead has missed nothing. */
function whyTooEarly(first: number, latest: number): string | undefined {
  if (first <= latest + 1) return undefined;
  return `the watch begins at revision ${first}, and the latest one is ${latest}`;
}

export type { WatchCounts };
