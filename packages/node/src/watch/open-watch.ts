import type {
  RevisionMessage,
  SinkState,
  Taken,
  WatchEnd,
  WatchMessage,
  WatchSink,
} from "../api/key-watch.ts";
import type { Feed } from "./feed.ts";
import type { Heaped } from "./heap.ts";
import type { Linked, LinkedList } from "./linked-list.ts";
import { type Batch, beginOf, type EventPosition } from "./watch-events.ts";

/** A watch begins by reading few parts, because most that begin in the past have missed little. */
export const FIRST_STRIDE = 2;

/** One open watch, as the hub sees it: how far it has come, and what it waits for. */
export class OpenWatch implements Heaped, Linked<OpenWatch> {
  /** The first event that it may not have been told yet. */
  next: EventPosition;
  /** How many parts of the history it reads in sequence in one step. 0: it wants few, and asks the index. */
  stride: number = FIRST_STRIDE;
  /** Set while it is owed a mark: the revision that this must have, unless the watch has been quiet for long. */
  mark: number | undefined;
  /** `idle`: it waits for an event. `parked`: for a deletion. `paced`: for `dueMs`. `active`: for its turn or its sink. */
  stage: "idle" | "parked" | "paced" | "active" = "active";
  dueMs = 0;
  /** When it was last told events. */
  eventsMs: number = Number.NEGATIVE_INFINITY;
  /** Of all batches that it was offered. */
  toldBytes = 0;
  /** When it was last told anything; monotonic. */
  toldMs: number;
  /** N79: whether the last message has told the client why there is no news. */
  isWarned = false;
  /** N77: it must end, even if its feed knows that it has missed nothing. That depends on other clients. */
  isBegunTooLate = false;
  heapPlace = 0;
  list: LinkedList<OpenWatch> | undefined;
  earlier: OpenWatch | undefined;
  later: OpenWatch | undefined;
  readonly feed: Feed;
  readonly connection: number;
  #isFull = false;
  #isOpen = true;
  readonly #sink: WatchSink;

  constructor(feed: Feed, connection: number, next: EventPosition, sink: WatchSink, nowMs: number) {
    this.feed = feed;
    this.connection = connection;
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
    this.#setFull(state !== "ready");
    if (state === "declined") return state;
    this.toldMs = nowMs;
    this.isWarned = message.kind === "waiting";
    return state;
  }

  /** Tells as much of a batch as the sink takes, and moves on by that much. */
  tellBatch({ bytes, messages, next, stride }: Batch, nowMs: number): void {
    const { count, state } = this.#offer(messages);
    this.#setFull(state !== "ready");
    this.stride = stride;
    this.toldBytes += bytes;
    if (count === messages.length) this.next = next;
    else if (count > 0) this.next = beginOf((messages[count] as RevisionMessage).revision);
    if (count === 0) return;
    this.eventsMs = nowMs;
    this.toldMs = nowMs;
    this.isWarned = false;
  }

  #offer(messages: readonly RevisionMessage[]): Taken {
    const joined = messages.length > 1 ? this.#sink.tellJoined?.(messages) : undefined;
    if (joined !== undefined) return joined;
    for (const [at, message] of messages.entries()) {
      const state = this.#sink.tell(message);
      if (state !== "ready") return { count: state === "full" ? at + 1 : at, state };
    }
    return { count: messages.length, state: "ready" };
  }

  resume(): void {
    this.#setFull(false);
  }

  #setFull(isFull: boolean): void {
    if (this.#isOpen) this.feed.stalled += Number(isFull) - Number(this.#isFull);
    this.#isFull = isFull;
  }

  /** `reason`: undefined if the client itself closes the watch. */
  close(reason: WatchEnd | undefined): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.feed.stalled -= Number(this.#isFull);
    if (reason !== undefined) this.#sink.end(reason);
  }
}
