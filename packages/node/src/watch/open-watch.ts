import type { SinkState, WatchEnd, WatchMessage, WatchSink } from "../api/key-watch.ts";
import type { WatchQuery } from "./watch-events.ts";

/** An event of the history: its revision, the part of the revision, and its place in the part. */
export interface EventPosition {
  readonly revision: number;
  readonly part: number;
  readonly place: number;
}

export function beginOf(revision: number): EventPosition {
  return { revision, part: 0, place: 0 };
}

/** One open watch, as the hub sees it: what it wants, and how far it has come. */
export class OpenWatch {
  readonly query: WatchQuery;
  /** The first event that it may not have been told yet. */
  next: EventPosition;
  /** When it was last told anything; monotonic. */
  toldMs: number;
  /** N79: whether the last message has told the client why there is no news. */
  isWarned = false;
  /** What it has read of the history in sequence, since it was last up to date or used the index. */
  replayedBytes = 0;
  #isFull = false;
  #isOpen = true;
  readonly #sink: WatchSink;

  constructor(query: WatchQuery, next: EventPosition, sink: WatchSink, nowMs: number) {
    this.query = query;
    this.next = next;
    this.#sink = sink;
    this.toldMs = nowMs;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether its sink wants nothing until `resume`. */
  get isFull(): boolean {
    return this.#isFull;
  }

  tell(message: WatchMessage, nowMs: number): SinkState {
    const state = this.#sink.tell(message);
    this.#isFull = state !== "ready";
    if (state === "declined") return state;
    this.toldMs = nowMs;
    this.isWarned = message.kind === "waiting";
    return state;
  }

  resume(): void {
    this.#isFull = false;
  }

  /** `reason`: undefined if the client itself closes the watch. */
  close(reason: WatchEnd | undefined): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    if (reason !== undefined) this.#sink.end(reason);
  }
}
