/**
 * V23: reads each part of the feed once, for thousands of agents. That is right because a copy may take
 * rows again, or old ones, as long as it then reads all later changes (docs/design/registry.md).
 */

import { latin1 } from "@caucus/base";
import {
  FEED_START,
  type FeedCursor,
  type FeedPage,
  mustLoad,
  REGISTRY_LIMITS,
  type RegistryHead,
  readFeedPage,
  readRegistryHead,
  type StateReader,
} from "@caucus/kv";

/** A page takes further chunks until it has so many rows, or packed bytes. */
const PAGE_ROWS = 4_000;
const PAGE_BYTES: number = 64 * 1_024;
/** Of the chunks of changes, and of those of first loads. Beyond either, the oldest are dropped. */
const CHUNKS_MAX = 1_024;
const KEPT_BYTES_MAX: number = 16 * 1_024 * 1_024;
/** A load begins with rows that are at most so many events old. It must end before they leave the ring. */
const LOAD_AGE_EVENTS: number = REGISTRY_LIMITS.events / 4;
/** A copy that is so few events ahead of the last chunk continues the chain. */
const GAP_EVENTS_MAX = 200;

export interface SharedPage extends Omit<FeedPage, "rows"> {
  /** Its rows, packed, in the order in which they must be taken. */
  readonly chunks: readonly Uint8Array[];
}

interface Chunk extends Pick<FeedPage, "head" | "next"> {
  /** The index of the cursor for which it was read. */
  readonly after: number;
  readonly rows: number;
  readonly bytes: Uint8Array;
}

/** All states that it is given must be of one cluster, and in their order. */
export class SharedFeed {
  readonly #pack: (rows: FeedPage["rows"]) => Uint8Array;
  /** Each begins where the one before has ended. */
  #changes: Chunk[] = [];
  /** By their first key; the first chunk has the empty text. Oldest first. */
  readonly #loads = new Map<string, Chunk>();

  constructor(pack: (rows: FeedPage["rows"]) => Uint8Array) {
    this.#pack = pack;
  }

  /** Reads at most one chunk of the state. Undefined if that is older than what the copy has seen. */
  read(state: StateReader, given: FeedCursor): SharedPage | undefined {
    const now = readRegistryHead(state);
    if (now.index < Math.max(given.index, given.seenIndex)) return undefined;
    const isFirst = mustLoad(given, now);
    const chunks: Uint8Array[] = [];
    let next = isFirst ? { ...FEED_START, seenIndex: now.index } : given;
    let head: RegistryHead | undefined;
    for (let rows = 0, bytes = 0; rows < PAGE_ROWS && bytes < PAGE_BYTES && !hasAll(next, now); ) {
      const chunk =
        this.#find(next, now) ?? (chunks.length === 0 ? this.#read(state, next) : undefined);
      if (chunk === undefined) break;
      chunks.push(chunk.bytes);
      rows += chunk.rows;
      bytes += chunk.bytes.length;
      next = {
        index: next.from === undefined ? chunk.next.index : next.index,
        seenIndex: Math.max(next.seenIndex, chunk.next.seenIndex),
        from: chunk.next.from,
      };
      head = next.index === next.seenIndex ? chunk.head : undefined;
    }
    return { isFirst, chunks, next, head: hasAll(next, now) ? now : head };
  }

  #find({ from, index }: FeedCursor, now: RegistryHead): Chunk | undefined {
    if (from === undefined && index > 0) {
      const chunk = this.#changes.findLast(({ after }) => after <= index);
      return chunk !== undefined && chunk.next.index > index ? chunk : undefined;
    }
    const chunk = this.#loads.get(nameOf(from));
    const oldest = index || Math.max(now.baseIndex, now.index - LOAD_AGE_EVENTS);
    return chunk !== undefined && chunk.next.seenIndex >= oldest ? chunk : undefined;
  }

  #read(state: StateReader, cursor: FeedCursor): Chunk {
    const { from, index } = cursor;
    if (from !== undefined || index === 0) {
      const chunk = this.#chunk(state, cursor);
      this.#loads.delete(nameOf(from));
      this.#loads.set(nameOf(from), chunk);
      for (const name of [...this.#loads.keys()].slice(0, surplusOf([...this.#loads.values()])))
        this.#loads.delete(name);
      return chunk;
    }
    const end = this.#changes.at(-1)?.next.index ?? 0;
    if (index < end) return this.#chunk(state, cursor);
    const now = readRegistryHead(state);
    const oldest = Math.max(
      index - GAP_EVENTS_MAX,
      now.baseIndex,
      now.index - REGISTRY_LIMITS.events,
    );
    if (end < oldest) this.#changes = [];
    const chunk = this.#chunk(state, end < oldest ? cursor : { ...cursor, index: end });
    this.#changes.push(chunk);
    this.#changes.splice(0, surplusOf(this.#changes));
    return chunk;
  }

  #chunk(state: StateReader, cursor: FeedCursor): Chunk {
    const { head, next, rows } = readFeedPage(state, cursor) as FeedPage;
    return { after: cursor.index, head, next, rows: rows.length, bytes: this.#pack(rows) };
  }
}

/** The cursor comes from another machine, so no `from` may have the name of the first chunk. */
function nameOf(from: Uint8Array | undefined): string {
  return from === undefined ? "" : `>${latin1(from)}`;
}

function hasAll({ from, index }: FeedCursor, now: RegistryHead): boolean {
  return from === undefined && index === now.index;
}

/** How many of the oldest chunks must go. */
function surplusOf(chunks: readonly Chunk[]): number {
  let bytes = 0;
  const last = chunks.findLastIndex((chunk) => {
    bytes += chunk.bytes.length;
    return bytes > KEPT_BYTES_MAX;
  });
  return Math.max(last + 1, chunks.length - CHUNKS_MAX);
}
