/** The types with which a client of this package follows the changes of keys. */
import type { CaucusError } from "@caucus/base";
import type { KeyEvent, KeyRange, KeyRecord } from "@caucus/kv";

export interface WatchRequest {
  readonly range: KeyRange;
  /**
   * The first revision whose events are wanted. It may lie in the future. Default: the one after
   * the latest that this node has.
   */
  readonly revision?: number | undefined;
  /** Whether to report keys that are written. Default true. */
  readonly puts?: boolean;
  /** Whether to report keys that are deleted, for whatever reason. Default true. */
  readonly deletes?: boolean;
  /** False for a watch that is only woken: no event has a record then, and none is read. Default true. */
  readonly records?: boolean;
  /** Whether events have the record that they replaced or deleted. Default false. */
  readonly previous?: boolean;
  /** Watches with the same number are told one after another, so that their messages leave together. */
  readonly connection?: number;
}

/** For a {@link Caller}, which then needs the right only to these parts of the range, and is told of no others. */
export interface PartialWatch extends WatchRequest {
  /** In order, and apart. */
  readonly parts?: readonly KeyRange[];
}

export interface WatchEvent {
  readonly kind: KeyEvent["kind"];
  readonly key: Uint8Array;
  /** What a put wrote; undefined for all other events. */
  readonly record: KeyRecord | undefined;
  /**
   * What the key had before. Undefined if it did not exist, if nobody asked, or if that is older
   * than the oldest revision that can be read.
   */
  readonly previous: KeyRecord | undefined;
  /** Set if `previous` was asked for and the key existed, but a compaction has removed that record. */
  readonly isPreviousCompacted?: true;
  /** N108: set beside `isPreviousCompacted` if the record is kept, but the client may not see it. */
  readonly isPreviousWithheld?: true;
}

/**
 * The events of one revision that a watch asked for, in order. If they are too large for one
 * message, several follow each other, and only the last one has `isLast`. Watches that ask for the
 * same get the same object, so a message can be encoded once for all of them.
 */
export interface RevisionMessage {
  readonly kind: "events";
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  readonly isLast: boolean;
}

export type WatchMessage =
  | RevisionMessage
  /** Every event of this watch up to `revision` has been sent, and none of them follows. */
  | { readonly kind: "mark"; readonly revision: number }
  /** Why there is no mark now, as a sentence. Events follow as soon as they can. */
  | { readonly kind: "waiting"; readonly reason: string };

/** Why a watch has ended by itself. */
export type WatchEnd =
  /**
   * Its next events are no longer kept, or are withheld for `reason`. `oldest` is the oldest revision that can be
   * read.
   */
  | { readonly kind: "compacted"; readonly oldest: number; readonly reason?: string }
  | { readonly kind: "failed"; readonly error: CaucusError };

/**
 * `ready`: it can take more. `full`: it has taken the message, but can't take another one.
 * `declined`: it has not taken the message, and wants it later. After the last two, it gets nothing
 * until {@link KeyWatch.resume} is called.
 */
export type SinkState = "ready" | "full" | "declined";

/** How many of the messages a sink has taken, from the first on, and its state after them. */
export interface Taken {
  readonly count: number;
  readonly state: SinkState;
}

/** Receives what a watch finds. It must not call the watch before it has returned. */
export interface WatchSink {
  /** H104: the watch ends when a user needs its slot. */
  readonly isOfStranger?: boolean;
  /** H261: it keeps its slot, unlike a wait, which must get one again even while memory is nearly full. */
  readonly isStream?: boolean;
  tell(message: WatchMessage): SinkState;
  /**
   * Like `tell` for several whole revisions. Watches that are equally far get the same array. If this
   * returns undefined, they are told one by one.
   */
  tellJoined?(messages: readonly RevisionMessage[]): Taken | undefined;
  /** Called at most once, and not after {@link KeyWatch.close}. Nothing follows. */
  end(reason: WatchEnd): void;
}

/** An open watch. */
export interface KeyWatch {
  /**
   * Pass the revision after this one to a later watch in order to go on exactly here. Undefined
   * while the node has no state yet.
   */
  readonly position: number | undefined;
  /** Call this when the sink can take more. Does nothing if it was not waiting. */
  resume(): void;
  /** Asks for a mark, which follows once the watch has reached the node's latest revision of now. */
  mark(): void;
  /** Whether it can't reach the latest revision before an open deletion has passed its range. */
  awaitsDeletion(): boolean;
  close(): void;
}

/** The same watch, for a wrapper that has more to do when it is closed. */
export function closedBy(watch: KeyWatch, close: () => void): KeyWatch {
  return {
    get position() {
      return watch.position;
    },
    resume: () => watch.resume(),
    mark: () => watch.mark(),
    awaitsDeletion: () => watch.awaitsDeletion(),
    close,
  };
}
