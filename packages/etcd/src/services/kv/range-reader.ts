/** E2: answers a range of any size, at one revision (docs/design/long-answers.md). */
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { CaucusError, latin1, putNewest } from "@caucus/base";
import { keyAfter, onKeys, rangeOf, withoutValue } from "@caucus/kv";
import { CHOSEN_BYTES_MAX, type ListOptions, type RowPage } from "@caucus/node";
import { type Built, type ListSource, PagedList, type ResponseMemory } from "@caucus/server";
import { type Encoded, sizeOf } from "../../calls/exchange.ts";
import { type CallContext, encode } from "../../calls/method.ts";
import { etcdError, Status } from "../../calls/status.ts";
import {
  type RangeRequest,
  RangeRequestSchema,
  RangeResponseSchema,
  RangeStreamResponseSchema,
} from "../../generated/rpc_pb.ts";
import { encodeKeyValues } from "../key-value-writer.ts";
import type { ServiceParts } from "../service-parts.ts";
import { ETCD_KVS, endOf, KVS, RANGE_LENGTH } from "./range-formats.ts";
import { RangeQuery } from "./range-query.ts";
import type { ChosenRows } from "./row-choice.ts";

/** What the libraries of gRPC and protobuf can take. */
const MESSAGE_BYTES_MAX: number = 2 ** 31 - 1;
/** Of a sorted or filtered range. Sorting blocks the node. */
const CHOSEN_KEYS_MAX = 100_000;

/** How many counts are remembered. Each belongs to a list that a client is paging through. */
const COUNTS_MAX = 1_000;

interface Reading {
  readonly query: RangeQuery;
  readonly call: CallContext;
  readonly options: ListOptions;
}

interface BuiltRange extends Built {
  /** Of the whole message, including what is still to be read. */
  readonly bytes: number;
}

export class RangeReader {
  readonly #parts: ServiceParts;
  /** The number of keys in a range at a revision. That never changes. */
  readonly #counts = new Map<string, number>();

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  /** Resolves with a small answer. A long one is sent here. */
  async read(request: RangeRequest, call: CallContext): Promise<Encoded | undefined> {
    const reading = readingOf(request, call);
    const { query } = reading;
    const small = await repeated(query, () => this.#small(reading));
    if (typeof small !== "number") return small;
    const answer = await this.#parts.server.longResponses.get(call.context, {
      permissions: [onKeys("read", reading.query.keys)],
      name: `etcd ${latin1(encode(RangeRequestSchema, request))}`,
      revision: small,
      build: (memory) =>
        repeated(query, () =>
          query.isPlain ? this.#plain(reading, memory) : this.#sorted(reading, memory),
        ),
    });
    call.context.sentBytes += answer.built.bytes;
    await call.exchange.answerInParts(RangeResponseSchema, answer, answer.built.bytes);
    return undefined;
  }

  /** E11: like `read`, but each page is a message of its own. The last one has header and count. */
  async stream(request: RangeRequest, call: CallContext): Promise<Encoded | undefined> {
    const reading = readingOf(request, call);
    if (reading.query.isSorted) throw notStreamed("custom sort orders");
    if (reading.query.isFiltered) throw notStreamed("revision filters");
    const small = await repeated(reading.query, () => this.#small(reading));
    if (typeof small !== "number") return streamMessageOf(small);
    const answer = await this.#parts.server.longResponses.get(call.context, {
      permissions: [onKeys("read", reading.query.keys)],
      build: async (memory) => {
        const list = new PagedList(pagesOf(reading), memory);
        const chunks = await list.pieces({ of: (page) => this.#chunk(reading, list, page) });
        return { revision: list.latest, ...(await memory.gather(chunks, 0)) };
      },
    });
    const write = (chunk: Uint8Array): Promise<void> => {
      call.context.sentBytes += chunk.length;
      return new Promise((taken) =>
        call.exchange.send(RangeStreamResponseSchema, streamMessageOf([chunk]), taken),
      );
    };
    await answer.send(write, (whole) => [whole]);
    return undefined;
  }

  /** Passes the read barrier. Resolves with the answer if that is small, and else with the latest revision. */
  async #small(reading: Reading): Promise<Encoded | number> {
    const { call, options, query } = reading;
    const { keys } = query;
    if ("key" in keys) {
      const { record, revision } = await call.caller.keyValues.get(keys.key, options);
      if (record === undefined || query.isCountOnly)
        return [this.#header({ latest: revision }), endOf(record ? 1 : 0, false)];
      const shown = query.needsValues ? record : withoutValue(record);
      const row = encodeKeyValues(KVS, [{ key: keys.key, record: shown }]);
      return this.#whole(query, row, { keys: 1, latest: revision });
    }
    if (query.isCountOnly) {
      const { count, revision } = await call.caller.keyValues.count(keys, options);
      return [this.#header({ latest: revision }), endOf(count, false)];
    }
    const list = new PagedList(pagesOf(reading));
    const page = await list.small();
    if (page === undefined) return list.latest;
    if (!query.isPlain) return this.#whole(query, page.bytes, list);
    return [this.#header(list), page.bytes, await this.#end(reading, list, page.lastKey)];
  }

  #whole(query: RangeQuery, page: Uint8Array, list: { keys: number; latest: number }): Encoded {
    const { hasMore, rows } = query.answerOf(page, list.keys);
    return [this.#header(list), ...rows, endOf(list.keys, hasMore)];
  }

  /** A message begins with its length. So what can't be gathered is measured first, and then streamed. */
  async #plain(reading: Reading, memory: ResponseMemory): Promise<BuiltRange> {
    const list = new PagedList(pagesOf(reading), memory);
    let lastKey: Uint8Array | undefined;
    let end: Uint8Array | undefined;
    const of = (page: RowPage): Uint8Array => {
      lastKey = page.lastKey ?? lastKey;
      return page.bytes;
    };
    const { pieces, rest } = await memory.gather(await list.pieces({ of, end: () => end }));
    pieces.unshift(this.#header(list));
    let bytes = sizeOf(pieces);
    const heads = list.heads({ format: RANGE_LENGTH, argument: reading.query.needsValues });
    while (!heads.isDone && bytes <= MESSAGE_BYTES_MAX) {
      const page = await heads.page();
      lastKey = page.lastKey ?? lastKey;
      bytes += page.length;
    }
    end = await this.#end(reading, heads, lastKey, list.keys);
    bytes += end.length;
    if (bytes > MESSAGE_BYTES_MAX) throw tooLarge(`${MESSAGE_BYTES_MAX} bytes`);
    if (rest === undefined) pieces.push(end);
    return { revision: list.latest, pieces, rest, bytes };
  }

  /** It is known only after its last page, so it can't be streamed. */
  async #sorted(reading: Reading, memory: ResponseMemory): Promise<BuiltRange> {
    const list = new PagedList(pagesOf(reading), memory);
    const choice = reading.query.choice() as ChosenRows;
    const of = ({ bytes }: RowPage): Uint8Array => {
      choice.add(bytes, list.isDone);
      if (choice.heldBytes > CHOSEN_BYTES_MAX)
        throw tooLarge(`${CHOSEN_BYTES_MAX} bytes if it is sorted or filtered`);
      if (choice.keys > CHOSEN_KEYS_MAX)
        throw tooLarge(`${CHOSEN_KEYS_MAX} keys if it is sorted or filtered`);
      memory.require(choice.heldBytes);
      return new Uint8Array(0);
    };
    // No page has a piece of its own, so one step reads them all, and closes the view.
    await (await list.pieces({ of })).next();
    const [pieces, chosen] = [[this.#header(list)], choice.pieces()];
    const copy = (): Uint8Array | undefined => chosen.next().value ?? undefined;
    const { slices } = this.#parts.server.config;
    for (let piece = copy(); piece; piece = await slices.call("long", copy)) pieces.push(piece);
    pieces.push(endOf(list.keys, choice.hasMore));
    return { revision: list.latest, pieces, bytes: sizeOf(pieces) };
  }

  async #chunk(
    reading: Reading,
    list: PagedList<RowPage>,
    { bytes, lastKey }: RowPage,
  ): Promise<Uint8Array> {
    if (!list.isDone) return bytes;
    return Buffer.concat([this.#header(list), bytes, await this.#end(reading, list, lastKey)]);
  }

  #header({ latest }: { readonly latest: number }): Uint8Array {
    return this.#parts.member.encodedHeader(latest);
  }

  /**
   * `more` and `count` of a list that has been read after `earlierKeys`. E41: only the scan decides on
   * `more`. Each answer tells how many keys remain for the client's next page: counting anew would read
   * all later events again.
   */
  async #end(
    { call, options, query }: Reading,
    list: PagedList<unknown>,
    lastKey: Uint8Array | undefined,
    earlierKeys = 0,
  ): Promise<Uint8Array> {
    const taken = earlierKeys + list.keys;
    if (list.next === undefined) return endOf(taken, false);
    const { from, to } = rangeOf(query.keys);
    const nameOf = (first: Uint8Array): string =>
      `${list.revision} ${first.length} ${latin1(first)}${to ? `<${latin1(to)}` : ""}`;
    const rest = { from: list.next, to };
    const countAll = async (isAnew: boolean): Promise<number> => {
      const { context, timeoutMs } = options;
      const asked = {
        consistency: "local",
        revision: list.revision,
        context,
        timeoutMs,
        isAnew,
      } as const;
      return taken + (await call.caller.keyValues.count(rest, asked)).count;
    };
    let count = this.#counts.get(nameOf(from)) ?? (await countAll(false));
    if (count <= taken) {
      // The scan has found a further key, so nothing that is remembered of counts can be trusted.
      this.#parts.server.config.logger.error(
        "a count of keys contradicts a scan, and is made again; please report this bug",
        { revision: list.revision, count, scanned: taken + 1 },
      );
      this.#counts.clear();
      count = await countAll(true);
    }
    if (lastKey) putNewest(this.#counts, nameOf(keyAfter(lastKey)), count - taken, COUNTS_MAX);
    return endOf(count, true);
  }
}

function readingOf(request: RangeRequest, call: CallContext): Reading {
  const query = new RangeQuery(request);
  const options: ListOptions = {
    consistency: request.serializable ? "local" : "linearizable",
    revision: query.revision,
    timeoutMs: call.options.timeoutMs,
    context: call.context,
    keysOnly: !query.needsValues,
  };
  return { query, call, options };
}

function pagesOf({ call, options, query }: Reading): ListSource<RowPage> {
  const { keyValues } = call.caller;
  const limit = query.isPlain ? query.limit : Number.POSITIVE_INFINITY;
  return { keyValues, range: rangeOf(query.keys), options, limit, encoding: ETCD_KVS };
}

/** If the client has asked for no revision, a compaction that overtakes the count is not its fault. */
async function repeated<Result>(query: RangeQuery, read: () => Promise<Result>): Promise<Result> {
  for (let isRepeated = false; ; isRepeated = true) {
    try {
      return await read();
    } catch (thrown) {
      const code = thrown instanceof CaucusError ? thrown.code : undefined;
      if (code === "compacted" && query.revision === undefined && !isRepeated) continue;
      throw code === "no_leader" ? etcdError("request timed out") : thrown;
    }
  }
}

/** A RangeStreamResponse. Not every library merges a field that comes twice, so all pieces are in one. */
function streamMessageOf(answer: Encoded): Encoded {
  const head = new BinaryWriter().tag(1, WireType.LengthDelimited).uint32(sizeOf(answer));
  return [head.finish(), ...answer];
}

function tooLarge(limit: string): Status {
  const message = `caucus: an answer can have at most ${limit}; read the range in pages, with a limit`;
  return new Status("resourceExhausted", message);
}

function notStreamed(what: string): Status {
  return new Status("unimplemented", `RangeStream does not support ${what}`);
}
