/** The route that lists keys: page by page, as a stream, or only their number. */
import { type ListBody, type ListQuery, listSchema } from "@caucus/api";
import { compareBytes, type KeyRange, type ListOptions, onKeys } from "@caucus/node";
import type { Server } from "@caucus/server";
import { type Built, type ListSource, PagedList } from "@caucus/server/internal";
import {
  firstAfter,
  invalid,
  oldKeyBytes,
  prefers,
  rangeOf,
  recipientOf,
  revisionOf,
  sendLong,
} from "@caucus/server/internal/http";
import type { FastifyReply } from "fastify";
import { REVISION_HEADER } from "../../hooks/cluster-header.ts";
import { chosenReadOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { listLimit } from "./json-keys.ts";
import { NDJSON_TYPE, streamOfLines } from "./list-stream.ts";
import { JSON_PAGE } from "./record-json.ts";

const JSON_TYPE = "application/json; charset=utf-8";
const BODY_START: Uint8Array = Buffer.from('{"entries":');

export function registerKeyList(app: TypedApp, server: Server): void {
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
      ticket: request.ticket,
      revision: revisionOf(query.revision),
      keysOnly: query.keys_only === "true",
    };
    const { keyValues } = caller;
    const encoding = { format: JSON_PAGE, argument: isStream ? "lines" : "array" };
    if (isStream) await streamList(reply, server, { keyValues, range, options, encoding });
    else if (!isCounted)
      await sendPage(reply, server, { keyValues, range, options, encoding, limit });
    else {
      const list = new PagedList({ keyValues, range, options });
      const count = await list.countRest(() => !reply.raw.closed);
      reply.header(REVISION_HEADER, list.latest).type("application/json");
      return { entries: [], more: false, revision: list.revision, count } satisfies ListBody;
    }
    return reply;
  });
}

async function sendPage(
  reply: FastifyReply,
  { longAnswers }: Server,
  source: ListSource<Uint8Array>,
): Promise<void> {
  const { caller, url } = reply.request;
  const first = new PagedList(source);
  const small = await first.whole();
  if (small !== undefined) {
    const body = Buffer.concat(bodyOf(first, small).pieces);
    return void reply.header(REVISION_HEADER, first.latest).type(JSON_TYPE).send(body);
  }
  const answer = await longAnswers.get(recipientOf(reply), {
    name: url,
    revision: first.latest,
    isLong: true,
    async build(memory) {
      const list = new PagedList(source, memory);
      const entries = await list.firstFilled();
      return entries && bodyOf(list, entries);
    },
  });
  await caller.require([onKeys("read", source.range)]);
  sendLong(reply.header(REVISION_HEADER, answer.built.revision).type(JSON_TYPE), answer);
}

/** A `ListBody`. */
function bodyOf({ latest, next, revision }: PagedList<Uint8Array>, entries: Uint8Array): Built {
  const end = Buffer.from(`,"more":${next !== undefined},"revision":${revision}}`);
  return { revision: latest, pieces: [BODY_START, entries, end] };
}

async function streamList(
  reply: FastifyReply,
  { longAnswers }: Server,
  source: ListSource<Uint8Array>,
): Promise<void> {
  const { keyValues, options, range } = source;
  // This is the read barrier, and it keeps those without the right from waiting for memory.
  await keyValues.list(range, 1, { ...options, keysOnly: true });
  const recipient = recipientOf(reply);
  const answer = await longAnswers.get(recipient, {
    isLong: true,
    async build(memory) {
      const list = new PagedList(source, memory);
      const rest = await list.pages();
      return rest && { revision: list.latest, pieces: [], rest };
    },
  });
  const { body, fail } = streamOfLines(answer);
  // Each page is judged when it is read. The hold is for a client that has stopped reading.
  const hold = reply.request.caller.hold([onKeys("read", range)], fail);
  recipient.onClose(() => hold.release());
  void reply.header(REVISION_HEADER, answer.built.revision).type(NDJSON_TYPE).send(body);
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
