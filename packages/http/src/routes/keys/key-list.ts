/** The route that lists keys: page by page, as a stream, or only their number. */
import {
  LIST_LIMIT_MAX,
  type ListBody,
  type ListEntryBody,
  type ListQuery,
  listSchema,
} from "@caucus/api";
import {
  compareBytes,
  type KeyEntry,
  type KeyListing,
  type KeyRange,
  type KeyValues,
  type ListOptions,
  onKeys,
} from "@caucus/node";
import type { FastifyReply } from "fastify";
import { REVISION_HEADER } from "../../hooks/cluster-header.ts";
import { chosenReadOptions, prefers } from "../../route-context.ts";
import {
  firstAfter,
  invalid,
  oldKeyBytes,
  rangeOf,
  revisionOf,
  textOrBase64,
} from "../../schemas/key-value-input.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { listLimit, storedBody } from "./json-keys.ts";
import { NDJSON_TYPE, streamOfPages } from "./list-stream.ts";

export function registerKeyList(app: TypedApp): void {
  app.get("/api/kv", { access: "credential", schema: listSchema }, async (request, reply) => {
    const { caller, headers, query } = request;
    const limit = listLimit(query.limit);
    const isCounted = query.count_only === "true";
    const isStream =
      !isCounted &&
      request.method === "GET" &&
      prefers(headers.accept, NDJSON_TYPE, "application/json");
    if (isStream && query.limit !== undefined) {
      throw invalid("limit can't be used for a stream, which is always the whole list");
    }
    const range = rangeOfQuery(query);
    const options: ListOptions = {
      ...chosenReadOptions(query),
      trace: request,
      revision: revisionOf(query.revision),
      keysOnly: isCounted || query.keys_only === "true",
    };
    if (isStream) return streamList(reply, range, options);
    const list = new KeyList(caller.keyValues, range, options);
    const first = await list.first(isCounted ? LIST_LIMIT_MAX : limit);
    const { latest, revision } = list;
    reply.header(REVISION_HEADER, latest).type("application/json");
    if (isCounted) {
      let count = 0;
      for await (const entries of list.pages(first)) {
        if (reply.raw.closed) break;
        count += entries.length;
      }
      return { entries: [], more: false, revision, count } satisfies ListBody;
    }
    const more = first.next !== undefined;
    return { entries: first.entries.map(entryBody), more, revision } satisfies ListBody;
  });
}

async function streamList(
  reply: FastifyReply,
  range: KeyRange,
  options: ListOptions,
): Promise<FastifyReply> {
  const { caller } = reply.request;
  const view = await caller.keyValues.openView(range);
  try {
    const list = new KeyList(caller.keyValues, range, { ...options, view });
    const first = await list.first(LIST_LIMIT_MAX);
    // Each page is judged when it is read. The hold is for a client that has stopped reading.
    const hold = caller.hold([onKeys("read", range)], (error) => stream.fail(error));
    const stream = streamOfPages(list.pages(first), entryBody, () => {
      hold.release();
      view.close();
    });
    return reply.header(REVISION_HEADER, list.latest).type(NDJSON_TYPE).send(stream.body);
  } catch (thrown) {
    view.close();
    throw thrown;
  }
}

/** The keys of a range at one revision: that of the first page, unless another one is asked for. */
export class KeyList {
  readonly #keyValues: KeyValues;
  readonly #range: KeyRange;
  readonly #options: ListOptions;
  #revision: number | undefined;
  #latest = 0;

  constructor(keyValues: KeyValues, range: KeyRange, options: ListOptions) {
    this.#keyValues = keyValues;
    this.#range = range;
    this.#options = options;
    this.#revision = options.revision;
  }

  /** Only known once the first page has been read. */
  get revision(): number {
    return this.#revision ?? 0;
  }

  /** Latest revision of the store when the first page was read. */
  get latest(): number {
    return this.#latest;
  }

  /** Returns the first page. It has records, unless there are none at all. */
  async first(limit: number): Promise<KeyListing> {
    const page = await this.#keyValues.list(this.#range, limit, this.#options);
    this.#latest = page.revision;
    this.#revision ??= page.revision;
    // Some keys did not exist at this revision, but finding that out takes time too.
    return this.#filled(page, limit);
  }

  /** Returns the records of all pages. */
  async *pages(first: KeyListing): AsyncGenerator<readonly KeyEntry[]> {
    let page = first;
    yield page.entries;
    while (page.next !== undefined) {
      page = await this.#page(page.next, LIST_LIMIT_MAX);
      yield page.entries;
    }
  }

  async #filled(first: KeyListing, limit: number): Promise<KeyListing> {
    let page = first;
    while (page.entries.length === 0 && page.next !== undefined) {
      page = await this.#page(page.next, limit);
    }
    return page;
  }

  /** This node has the revision already, so no other node needs to be asked. */
  #page(from: Uint8Array, limit: number): Promise<KeyListing> {
    const { revision } = this;
    const local = { consistency: "local", maxStaleMs: undefined } as const;
    const options: ListOptions = { ...this.#options, ...local, revision };
    return this.#keyValues.list({ from, to: this.#range.to }, limit, options);
  }
}

/** The keys that meet all of `prefix`, `from`, `to` and `after`. */
function rangeOfQuery({ after, after_encoding, from, prefix = "", to }: ListQuery): KeyRange {
  const range = rangeOf(prefix, undefined);
  const lows = [range.from, firstAfter(after, after_encoding)];
  if (from !== undefined) lows.push(oldKeyBytes(from, "from"));
  const high = to === undefined ? range.to : oldKeyBytes(to, "to");
  const isHigher =
    range.to === undefined || (high !== undefined && compareBytes(high, range.to) < 0);
  return { from: lows.sort(compareBytes).at(-1) as Uint8Array, to: isHigher ? high : range.to };
}

function entryBody({ key, record }: KeyEntry): ListEntryBody {
  const { encoding, value } = textOrBase64(key);
  const lease = record.lease === 0n ? undefined : String(record.lease);
  return { ...storedBody(value, record), key_encoding: encoding, lease };
}
