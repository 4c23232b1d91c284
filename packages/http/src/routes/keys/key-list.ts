/** The route that lists keys: page by page, as a stream, or only their number. */
import {
  LIST_LIMIT_MAX,
  type ListBody,
  type ListEntryBody,
  type ListQuery,
  listSchema,
} from "@caucus/api";
import { compareBytes, type KeyEntry, type KeyRange, type ListOptions, onKeys } from "@caucus/node";
import { KeyList } from "@caucus/server/internal";
import {
  firstAfter,
  invalid,
  oldKeyBytes,
  prefers,
  rangeOf,
  revisionOf,
  textOrBase64,
} from "@caucus/server/internal/http";
import type { FastifyReply } from "fastify";
import { REVISION_HEADER } from "../../hooks/cluster-header.ts";
import { chosenReadOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { attachedTo, listLimit, storedBody } from "./json-keys.ts";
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
      count: isCounted ? { isWanted: () => !reply.raw.closed } : undefined,
    };
    if (isStream) return streamList(reply, range, options);
    const list = new KeyList(caller.keyValues, range, options);
    const first = await list.first(isCounted ? 1 : limit);
    const { latest, revision } = list;
    reply.header(REVISION_HEADER, latest).type("application/json");
    if (isCounted) {
      let count = first.count ?? 0;
      // A service that was written for an earlier release does not count.
      for await (const entries of first.count === undefined ? list.pages(first) : []) {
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
  const { caller, room } = reply.request;
  await room.holdPage();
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
  return { ...storedBody(value, record), key_encoding: encoding, ...attachedTo(record) };
}
