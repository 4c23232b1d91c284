/** Reads a range of any size: page by page, each in its turn, and all at one revision. */
import { CaucusError, latin1, putNewest } from "@caucus/base";
import { type KeyEntry, type KeyRange, keyAfter, rangeOf } from "@caucus/kv";
import { type KeyListing, OneAtATime, type ReadOptions } from "@caucus/node";
import { SMALL_BYTES } from "../../calls/dispatcher.ts";
import { type Encoded, sizeOf } from "../../calls/exchange.ts";
import { type CallContext, closedSignal, encode } from "../../calls/method.ts";
import { etcdError, Status } from "../../calls/status.ts";
import { type RangeRequest, RangeResponseSchema } from "../../generated/rpc_pb.ts";
import type { ServiceParts } from "../service-parts.ts";
import { RangeQuery } from "./range-query.ts";

const PAGE_KEYS = 500;

/** Of one answer. Only one of more than a page is built at a time. */
const ANSWER_BYTES_MAX: number = 256 * 1_024 * 1_024;
/** Sorting blocks the node, so an answer that is sorted or filtered has at most this many keys. */
const CHOSEN_KEYS_MAX = 100_000;
const WAITING_MAX = 1_000;
const BUDGET_WAIT_MS_MAX = 30_000;

/** How many counts are remembered. Each belongs to a list that a client is paging through. */
const COUNTS_MAX = 1_000;

/** One range, from its first page on. */
interface Reading {
  readonly query: RangeQuery;
  readonly range: KeyRange;
  readonly call: CallContext;
  /** The revision that is read, and the latest one at that time. */
  readonly revision: number;
  readonly latest: number;
}

export class RangeReader {
  readonly #parts: ServiceParts;
  /** The number of keys in a range at a revision. That never changes. */
  readonly #counts = new Map<string, number>();
  readonly #large = new OneAtATime();

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  async read(request: RangeRequest, call: CallContext): Promise<Encoded> {
    const query = new RangeQuery(request);
    const consistency = request.serializable ? "local" : "linearizable";
    const options = {
      consistency,
      revision: query.revision,
      timeoutMs: call.options.timeoutMs,
    } as const;
    for (let isRepeated = false; ; isRepeated = true) {
      try {
        const page = await firstPage(query, options, call);
        const answer =
          page.next === undefined
            ? this.#whole(query, page)
            : query.isPlain && page.entries.length >= query.limit
              ? await this.#answer(readingOf(query, page, call), page)
              : undefined;
        if (answer !== undefined && this.#fits(answer, call)) return answer;
        // It takes more than a page, or there is no memory for it now.
        if (this.#large.size >= WAITING_MAX) throw etcdError("too many requests");
        return await this.#large.run(() => this.#readLarge(query, options, call));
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
    const found = query.answerOf(entries, entries.length);
    const header = this.#parts.member.header(revision);
    return [
      encode(RangeResponseSchema, { header, kvs: found.kvs, count: found.count, more: found.more }),
    ];
  }

  async #readLarge(query: RangeQuery, options: ReadOptions, call: CallContext): Promise<Encoded> {
    const page = await firstPage(query, options, call);
    const answer = await this.#answer(readingOf(query, page, call), page);
    if (this.#fits(answer, call)) return answer;
    // If the time runs out, the dispatcher finds no room either, and refuses the call.
    const over = closedSignal(call.exchange, BUDGET_WAIT_MS_MAX);
    await this.#parts.server.budgets.answers.waitForRoom(
      call.exchange.socket,
      sizeOf(answer),
      over,
    );
    return answer;
  }

  #fits(answer: Encoded, { exchange }: CallContext): boolean {
    const bytes = sizeOf(answer);
    if (bytes <= SMALL_BYTES || !exchange.isOpen) return true;
    return this.#parts.server.budgets.answers.limitFor(exchange.socket, bytes) === undefined;
  }

  async #answer(reading: Reading, first: KeyListing): Promise<Encoded> {
    const { count, more, pages } = reading.query.isPlain
      ? await this.#firstKeys(reading, first)
      : await this.#chosenKeys(reading, first);
    const header = this.#parts.member.header(reading.latest);
    return [encode(RangeResponseSchema, { header, count: BigInt(count), more }), ...pages];
  }

  async #firstKeys(reading: Reading, first: KeyListing): Promise<Found> {
    const { query, range } = reading;
    const pages: Uint8Array[] = [];
    let [taken, bytes, page, from] = [0, 0, first, range.from];
    for (;;) {
      const entries = page.entries.slice(0, query.limit - taken);
      const last = entries.at(-1);
      if (last !== undefined) {
        pages.push(encode(RangeResponseSchema, { kvs: query.keyValuesOf(entries) }));
        taken += entries.length;
        bytes += pages.at(-1)?.length ?? 0;
        from = keyAfter(last.key);
      }
      if (bytes > ANSWER_BYTES_MAX) throw tooLarge(`${ANSWER_BYTES_MAX} bytes`);
      if (page.next === undefined || taken === query.limit) {
        const passed = page.entries.length - entries.length;
        const rest = passed + (await this.#countRest(reading, page.next, taken + passed));
        if (rest > 0) putNewest(this.#counts, nameOf(reading, from), rest, COUNTS_MAX);
        return { pages, count: taken + rest, more: rest > 0 && !query.isCountOnly };
      }
      page = await nextPage(reading, page.next, query.limit - taken, query.needsValues);
    }
  }

  /** Each page of a list tells how many keys remain. Counting them anew would take quadratic time. */
  async #countRest(
    reading: Reading,
    next: Uint8Array | undefined,
    before: number,
  ): Promise<number> {
    if (next === undefined) return 0;
    const known = this.#counts.get(nameOf(reading, reading.range.from));
    if (known !== undefined) return known - before;
    let count = 0;
    for (let from: Uint8Array | undefined = next; from !== undefined; ) {
      const page: KeyListing = await nextPage(reading, from, PAGE_KEYS, false);
      count += page.entries.length;
      from = page.next;
    }
    return count;
  }

  async #chosenKeys(reading: Reading, first: KeyListing): Promise<Found> {
    const { limit, needsValues } = reading.query;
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
      page = await nextPage(reading, page.next, PAGE_KEYS, needsValues);
    }
    const entries = reading.query.choose(kept).slice(0, limit);
    const pages: Uint8Array[] = [];
    for (let at = 0; at < entries.length; at += PAGE_KEYS) {
      const kvs = reading.query.keyValuesOf(entries.slice(at, at + PAGE_KEYS));
      const { slices } = this.#parts.server.config;
      pages.push(await slices.call("long", () => encode(RangeResponseSchema, { kvs })));
    }
    return { pages, count, more: kept.length > limit };
  }
}

interface Found {
  readonly pages: Encoded;
  readonly count: number;
  readonly more: boolean;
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
  const wanted = isPlain && limit > 0 ? Math.min(limit, PAGE_KEYS) : PAGE_KEYS;
  return caller.keyValues.list(keys, wanted, { ...options, keysOnly: !needsValues });
}

function readingOf(
  query: RangeQuery,
  { revision: latest }: KeyListing,
  call: CallContext,
): Reading {
  return { query, range: rangeOf(query.keys), call, revision: query.revision ?? latest, latest };
}

function nextPage(
  { call, range, revision }: Reading,
  from: Uint8Array,
  wanted: number,
  needsValues: boolean,
): Promise<KeyListing> {
  if (!call.exchange.isOpen) throw gone();
  const options = { consistency: "local", revision, keysOnly: !needsValues } as const;
  return call.caller.keyValues.list({ from, to: range.to }, Math.min(wanted, PAGE_KEYS), options);
}

function nameOf({ range, revision }: Reading, from: Uint8Array): string {
  return `${revision} ${from.length} ${latin1(from)}${range.to ? `<${latin1(range.to)}` : ""}`;
}

function bytesOf(entries: readonly KeyEntry[]): number {
  return entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0);
}

function tooLarge(limit: string): Status {
  const message = `caucus: an answer can have at most ${limit}; read the range in pages, with a limit`;
  return new Status("resourceExhausted", message);
}

function gone(): Status {
  return new Status("canceled", "caucus: the client has gone");
}
