/** Reads a range of any size: page by page, each in its turn, and all at one revision. */
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { CaucusError, latin1, putNewest } from "@caucus/base";
import { type KeyEntry, type KeyRange, keyAfter, onKeys, rangeOf } from "@caucus/kv";
import type { KeyListing, ListOptions, ReadOptions } from "@caucus/node";
import { type Encoded, sizeOf } from "../../calls/exchange.ts";
import { type CallContext, encode } from "../../calls/method.ts";
import { etcdError, Status } from "../../calls/status.ts";
import {
  type RangeRequest,
  RangeRequestSchema,
  RangeStreamResponseSchema,
} from "../../generated/rpc_pb.ts";
import { encodeKeyValues, writeField } from "../key-value-writer.ts";
import type { ServiceParts } from "../service-parts.ts";
import { AnswerBuilds, type RoomForPage } from "./answer-builds.ts";
import { RangeQuery } from "./range-query.ts";

const PAGE_KEYS = 500;

/** Of a RangeResponse: the number of the field `kvs`, and the first bytes of `more` and `count`. */
const KVS = 2;
const MORE_TAG = 0x18;
const COUNT_TAG = 0x20;

/** Of one answer. */
const ANSWER_BYTES_MAX: number = 256 * 1_024 * 1_024;
/** With the largest value at its end, a chunk stays below the 4 MiB that clients of gRPC take by default. */
const CHUNK_BYTES: number = 1_024 * 1_024;
/** Sorting blocks the node, so an answer that is sorted or filtered has at most this many keys. */
const CHOSEN_KEYS_MAX = 100_000;
/** While fewer answers are being built, a further one keeps its first page as it waits for its turn. */
const KEPT_PAGES_MAX = 4;

/** How many counts are remembered. Each belongs to a list that a client is paging through. */
const COUNTS_MAX = 1_000;

/** One range, from its first page on. */
interface Reading {
  readonly query: RangeQuery;
  /** What is left to read, and the most records that may still be answered. */
  readonly range: KeyRange;
  readonly limit: number;
  readonly call: CallContext;
  readonly roomForPage?: RoomForPage | undefined;
  /** The revision that is read, and the latest one at that time. */
  readonly revision: number;
  readonly latest: number;
}

export class RangeReader {
  readonly #parts: ServiceParts;
  /** The number of keys in a range at a revision. That never changes. */
  readonly #counts = new Map<string, number>();
  readonly #builds = new AnswerBuilds();
  /** The answers of several pages that are being built, by their request and the revision of its barrier. */
  readonly #building = new Map<string, Promise<Encoded>>();

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  async read(request: RangeRequest, call: CallContext): Promise<Encoded> {
    const query = new RangeQuery(request);
    const options = optionsOf(request, query, call);
    const goOn = (page: KeyListing): Encoded | Promise<Encoded> => {
      if (page.next === undefined) return this.#whole(query, page);
      if (query.isPlain && page.entries.length >= query.limit)
        return this.#answer(readingOf(query, page, call), page);
      const name = `${page.revision} ${latin1(encode(RangeRequestSchema, request))}`;
      const isKept = this.#builds.size < KEPT_PAGES_MAX && !this.#building.has(name);
      const kept = isKept ? page : undefined;
      return this.#shared(name, query, call, () => this.#readLarge(query, options, call, kept));
    };
    for (let isRepeated = false; ; isRepeated = true) {
      try {
        return await firstPage(query, options, call).then(goOn);
      } catch (thrown) {
        const code = thrown instanceof CaucusError ? thrown.code : undefined;
        // The client has asked for no revision, so a compaction that overtakes the read is not its fault.
        if (code === "compacted" && query.revision === undefined && !isRepeated) continue;
        throw code === "no_leader" ? etcdError("request timed out") : thrown;
      }
    }
  }

  /** The answer for a range that has only this page. */
  #whole(query: RangeQuery, { entries, revision }: KeyListing): Encoded {
    const { entries: shown, more } = query.answerOf(entries, entries.length);
    const pages = [encodeKeyValues(KVS, shown)];
    return this.#withHeader(revision, { pages, count: entries.length, more }, 0);
  }

  /** Takes the answer that is being built for an equal request, or else builds it. */
  async #shared(
    name: string,
    { keys }: RangeQuery,
    { caller }: CallContext,
    build: () => Promise<Encoded>,
  ): Promise<Encoded> {
    for (let other = this.#building.get(name); other; other = this.#building.get(name)) {
      // The other client may have gone, or lost its right.
      const answer = await other.catch(() => undefined);
      if (answer === undefined) continue;
      await caller.require([onKeys("read", keys)]);
      return answer;
    }
    const own = build().finally(() => this.#building.delete(name));
    this.#building.set(name, own);
    return await own;
  }

  #readLarge(
    query: RangeQuery,
    options: ReadOptions,
    call: CallContext,
    first: KeyListing | undefined,
  ): Promise<Encoded> {
    return this.#builds.run(async (roomForPage) => {
      await roomForPage(0);
      const page = first ?? (await firstPage(query, options, call));
      return await this.#answer(readingOf(query, page, call, roomForPage), page);
    });
  }

  /**
   * Sends the answer to a plain range in chunks that merge to it, each once the one before has left.
   * Returns the last one, which has header and count.
   */
  async stream(request: RangeRequest, call: CallContext): Promise<Encoded> {
    const query = new RangeQuery(request);
    if (query.isSorted) throw notStreamed("custom sort orders");
    if (query.isFiltered) throw notStreamed("revision filters");
    let reading: Reading | undefined;
    let [sent, lastCount] = [0, 0];
    /** What is left after the chunk that was read last, which is read twice if it has no room. */
    let rest: Reading | undefined;
    const read = async (roomForPage: RoomForPage): Promise<Encoded> => {
      await roomForPage(CHUNK_BYTES);
      // Where values are large, a whole page would be read only to drop most of it.
      const page = await (reading === undefined
        ? firstPage(query, optionsOf(request, query, call), call)
        : nextPage(reading, reading.range.from, lastCount + 1));
      const now = reading ?? readingOf(query, page, call);
      const found = await this.#firstKeys(now, page, CHUNK_BYTES);
      const { count, next, pages } = found;
      lastCount = count;
      rest = next && { ...now, range: { from: next, to: now.range.to }, limit: now.limit - count };
      return streamMessageOf(
        next === undefined ? this.#withHeader(now.latest, found, sent) : pages,
      );
    };
    for (; ; sent += lastCount) {
      const chunk = await call.room.fit(() => this.#builds.run(read));
      if (rest === undefined) return chunk;
      reading = rest;
      await call.room.send(RangeStreamResponseSchema, chunk);
    }
  }

  async #answer(reading: Reading, first: KeyListing): Promise<Encoded> {
    const found = reading.query.isPlain
      ? await this.#firstKeys(reading, first, ANSWER_BYTES_MAX)
      : await this.#chosenKeys(reading, first);
    if (found.next !== undefined) throw tooLarge(`${ANSWER_BYTES_MAX} bytes`);
    return this.#withHeader(reading.latest, found, 0);
  }

  /** `sent`: the number of keys in earlier chunks. */
  #withHeader(latest: number, { count, more, pages }: Found, sent: number): Encoded {
    const end = Buffer.allocUnsafe(12);
    const length = writeField(
      end,
      writeField(end, 0, MORE_TAG, Number(more)),
      COUNT_TAG,
      sent + count,
    );
    return [this.#parts.member.encodedHeader(latest), ...pages, end.subarray(0, length)];
  }

  /** Stops early once it has `bytesMax`. Only the last record may take it beyond half as much again. */
  async #firstKeys(reading: Reading, first: KeyListing, bytesMax: number): Promise<Found> {
    const { limit, query, range } = reading;
    const pages: Uint8Array[] = [];
    let [taken, bytes, page, from] = [0, 0, first, range.from];
    for (;;) {
      const wanted = page.entries.slice(0, limit - taken);
      const entries = firstWithin(wanted, 1.5 * bytesMax - bytes);
      const last = entries.at(-1);
      if (last !== undefined) {
        pages.push(encodeKeyValues(KVS, query.shown(entries)));
        taken += entries.length;
        bytes += pages.at(-1)?.length ?? 0;
        from = keyAfter(last.key);
      }
      if (entries.length < wanted.length) return { pages, count: taken, more: true, next: from };
      if (page.next === undefined || taken === limit) {
        const passed = page.entries.length - entries.length;
        const rest = passed + (await this.#countRest(reading, page.next, taken + passed));
        if (rest > 0) putNewest(this.#counts, nameOf(reading, from), rest, COUNTS_MAX);
        return { pages, count: taken + rest, more: rest > 0 && !query.isCountOnly };
      }
      if (bytes >= bytesMax) return { pages, count: taken, more: true, next: page.next };
      await reading.roomForPage?.(bytes);
      page = await nextPage(reading, page.next, limit - taken);
    }
  }

  /** Each page of a list tells how many keys remain. Counting anew would read all later events again. */
  async #countRest(
    reading: Reading,
    next: Uint8Array | undefined,
    before: number,
  ): Promise<number> {
    if (next === undefined) return 0;
    const known = this.#counts.get(nameOf(reading, reading.range.from));
    if (known !== undefined) return known - before;
    const counting = { keysOnly: true, count: { isWanted: () => reading.call.exchange.isOpen } };
    let count = 0;
    // A service that was written for an earlier release does not count, and is asked for all keys.
    for (let from: Uint8Array | undefined = next; from !== undefined; ) {
      const page: KeyListing = await nextPage(reading, from, count + 1, counting);
      if (page.count !== undefined) return count + page.count;
      count += page.entries.length;
      from = page.next;
    }
    return count;
  }

  async #chosenKeys(reading: Reading, first: KeyListing): Promise<Found> {
    const { limit } = reading.query;
    let kept: KeyEntry[] = [];
    let [count, bytes, page] = [0, 0, first];
    for (;;) {
      count += page.entries.length;
      const chosen = reading.query.choose(page.entries);
      kept.push(...chosen);
      bytes += bytesOf(chosen);
      // One more than the limit tells whether there are more.
      if (kept.length > 2 * limit) {
        kept = reading.query.choose(kept).slice(0, limit + 1);
        bytes = bytesOf(kept);
      }
      if (bytes > ANSWER_BYTES_MAX) throw tooLarge(`${ANSWER_BYTES_MAX} bytes`);
      if (kept.length > CHOSEN_KEYS_MAX)
        throw tooLarge(`${CHOSEN_KEYS_MAX} keys if it is sorted or filtered`);
      if (page.next === undefined) break;
      await reading.roomForPage?.(bytes);
      page = await nextPage(reading, page.next, PAGE_KEYS);
    }
    const entries = reading.query.choose(kept).slice(0, limit);
    const pages: Uint8Array[] = [];
    for (let at = 0; at < entries.length; at += PAGE_KEYS) {
      const shown = reading.query.shown(entries.slice(at, at + PAGE_KEYS));
      const { slices } = this.#parts.server.config;
      pages.push(await slices.call("long", () => encodeKeyValues(KVS, shown)));
    }
    return { pages, count, more: kept.length > limit };
  }
}

interface Found {
  readonly pages: Encoded;
  readonly count: number;
  readonly more: boolean;
  /** Where the range goes on, if reading has stopped because of its size. `count` is then that of the pages. */
  readonly next?: Uint8Array;
}

function optionsOf(
  request: RangeRequest,
  { revision }: RangeQuery,
  call: CallContext,
): ReadOptions {
  const consistency = request.serializable ? "local" : "linearizable";
  return { consistency, revision, timeoutMs: call.options.timeoutMs };
}

/** A RangeStreamResponse. Not every library merges a field that comes twice, so all pieces are in one. */
function streamMessageOf(answer: Encoded): Encoded {
  const head = new BinaryWriter().tag(1, WireType.LengthDelimited).uint32(sizeOf(answer));
  return [head.finish(), ...answer];
}

async function firstPage(
  { isPlain, keys, limit, needsValues }: RangeQuery,
  options: ReadOptions,
  { caller, exchange }: CallContext,
): Promise<KeyListing> {
  if (!exchange.isOpen) throw gone();
  if ("key" in keys) {
    const { record, revision } = await caller.keyValues.get(keys.key, options);
    return { entries: record ? [{ key: keys.key, record }] : [], next: undefined, revision };
  }
  const wanted = isPlain ? Math.max(1, Math.min(limit, PAGE_KEYS)) : PAGE_KEYS;
  return caller.keyValues.list(keys, wanted, { ...options, keysOnly: !needsValues });
}

function readingOf(
  query: RangeQuery,
  { revision: latest }: KeyListing,
  call: CallContext,
  roomForPage?: RoomForPage,
): Reading {
  const { keys, limit, revision = latest } = query;
  return { query, range: rangeOf(keys), limit, call, roomForPage, revision, latest };
}

function nextPage(
  { call, query, range, revision }: Reading,
  from: Uint8Array,
  wanted: number,
  { count, keysOnly = !query.needsValues }: ListOptions = {},
): Promise<KeyListing> {
  if (!call.exchange.isOpen) throw gone();
  const options = { consistency: "local", revision, keysOnly, count } as const;
  return call.caller.keyValues.list({ from, to: range.to }, Math.min(wanted, PAGE_KEYS), options);
}

function nameOf({ range, revision }: Reading, from: Uint8Array): string {
  return `${revision} ${from.length} ${latin1(from)}${range.to ? `<${latin1(range.to)}` : ""}`;
}

function bytesOf(entries: readonly KeyEntry[]): number {
  return entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0);
}

/** The entries up to the one that reaches `bytes`. */
function firstWithin(entries: readonly KeyEntry[], bytes: number): readonly KeyEntry[] {
  let left = bytes;
  const last = entries.findIndex(({ key, record }) => {
    left -= key.length + record.value.length;
    return left <= 0;
  });
  return last < 0 ? entries : entries.slice(0, last + 1);
}

function notStreamed(what: string): Status {
  return new Status("unimplemented", `RangeStream does not support ${what}`);
}

function tooLarge(limit: string): Status {
  const message = `caucus: an answer can have at most ${limit}; read the range in pages, with a limit`;
  return new Status("resourceExhausted", message);
}

function gone(): Status {
  return new Status("canceled", "caucus: the client has gone");
}
