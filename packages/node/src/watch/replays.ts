/** N222: a reader thread reads ahead for watches that want much of a long history. */
import { ByteReader } from "@caucus/base";
import type { StateReader } from "@caucus/kv";
import type { RevisionMessage } from "../api/key-watch.ts";
import { unpackRevision } from "../readers/packed-records.ts";
import type { Readers } from "../runtime/readers.ts";
import type { ReadOutcome } from "./history-reader.ts";
import { beginOf, type OpenWatch } from "./open-watch.ts";
import { REPLAY_BATCH, type ReplayBatch } from "./replay-batch.ts";

/** Each holds two batches, of about half a megabyte. Further watches read by themselves. */
const REPLAYS_MAX = 8;
/** A replay is long once it has told so many bytes, and is still so many revisions behind. */
const LONG_BYTES: number = 256 * 1024;
const LONG_REVISIONS = 32;
/** A watch whose client has taken nothing for so long gives its slot to another. */
const STALLED_MS = 1_000;

export interface ReplaysParts {
  readonly readers?: Readers | undefined;
  readonly state: StateReader;
  readonly nowMs: () => number;
  /** The last revision that a watch may be told by itself. */
  readonly upTo: (watch: OpenWatch) => number;
  /** Called for a watch whose outcome was `loading`, when it can go on. */
  readonly loaded: (watch: OpenWatch) => void;
}

interface Replay {
  /** The messages that have not been told, and the revision after them. */
  declined: RevisionMessage | undefined;
  messages: ByteReader;
  next: number;
  /** Undefined if the watch reads on by itself after those. */
  ahead: ReplayBatch | "loading" | "awaited" | undefined;
}

export class Replays {
  readonly #parts: ReplaysParts;
  readonly #open = new Map<OpenWatch, Replay>();

  constructor(parts: ReplaysParts) {
    this.#parts = parts;
  }

  /** The steps of the watch's turn, or undefined if it must read by itself. */
  read(watch: OpenWatch): Generator<void, ReadOutcome> | undefined {
    const replay = this.#open.get(watch) ?? this.#begin(watch);
    return replay && this.#tell(watch, replay);
  }

  delete(watch: OpenWatch): void {
    this.#open.delete(watch);
  }

  #begin(watch: OpenWatch): Replay | undefined {
    const { nowMs, readers, upTo } = this.#parts;
    const { part, place, revision } = watch.next;
    const isLong = watch.replayedBytes >= LONG_BYTES && upTo(watch) - revision > LONG_REVISIONS;
    if (!isLong || part > 0 || place > 0 || !readers?.wake()) return undefined;
    for (const other of this.#open.keys())
      if (other.isFull && nowMs() - other.toldMs > STALLED_MS) this.#open.delete(other);
    if (this.#open.size >= REPLAYS_MAX) return undefined;
    watch.replayedBytes = 0;
    const messages = new ByteReader(new Uint8Array(0));
    const replay: Replay = { declined: undefined, messages, next: revision, ahead: undefined };
    this.#open.set(watch, replay);
    void this.#load(watch, replay);
    return replay;
  }

  *#tell(watch: OpenWatch, replay: Replay): Generator<void, ReadOutcome> {
    while (replay.declined !== undefined || replay.messages.remaining > 0) {
      const message = replay.declined ?? unpackRevision(replay.messages);
      const state = watch.tell(message, this.#parts.nowMs());
      replay.declined = state === "declined" ? message : undefined;
      if (state !== "declined") watch.next = beginOf(message.revision + 1);
      if (state !== "ready") return { kind: "full" };
      yield;
    }
    watch.next = beginOf(replay.next);
    const { ahead } = replay;
    if (typeof ahead === "string") {
      replay.ahead = "awaited";
      return { kind: "loading" };
    }
    if (ahead === undefined) this.#open.delete(watch);
    else {
      replay.messages = new ByteReader(ahead.packed);
      replay.next = ahead.next;
      replay.ahead = undefined;
      if (ahead.isWorthGoingOn) void this.#load(watch, replay);
    }
    return { kind: "interrupted" };
  }

  /** Whatever goes wrong, the watch reads on by itself, and finds out whether it must end. */
  async #load(watch: OpenWatch, replay: Replay): Promise<void> {
    const { loaded, readers, state, upTo } = this.#parts;
    const query = { query: watch.query, first: replay.next, last: upTo(watch) };
    replay.ahead = "loading";
    const read = await readers
      ?.onThread<ReplayBatch>([REPLAY_BATCH], query, { state, revision: query.last, check() {} })
      .catch(() => undefined);
    const isAwaited = replay.ahead !== "loading";
    replay.ahead = read?.result;
    if (isAwaited && this.#open.get(watch) === replay) loaded(watch);
  }
}
