/** The route that lists keys: page by page, as a stream, or only their number. */

import type { Readable } from "node:stream";
import { LIST_LIMIT_DEFAULT, type ListBody, type ListQuery, listSchema } from "@caucus/api";
import {
  compareBytes,
  type KeyRange,
  LIST_BYTES_MAX,
  type ListOptions,
  onKeys,
  type RowPage,
} from "@caucus/node";
import {
  type ListSource,
  type LongResponse,
  PagedList,
  type RequestContext,
  type Server,
} from "@caucus/server";
import {
  firstAfter,
  invalid,
  ON_KEY,
  oldKeyBytes,
  prefers,
  problemOfThrown,
  rangeOf,
  revisionOf,
  sendLong,
  streamOf,
} from "@caucus/server/http";
import type { FastifyReply } from "fastify";
import { REVISION_HEADER } from "../../hooks/cluster-header.ts";
import { readOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { JSON_ITEMS, JSON_LINES } from "./record-json.ts";

const JSON_TYPE = "application/json; charset=utf-8";
const BODY_START: Uint8Array = Buffer.from('{"entries":[');

export function registerKeyList(app: TypedApp, server: Server): void {
  app.get("/api/kv", { ...ON_KEY, schema: listSchema }, async (request, reply) => {
    const { caller, headers, query } = request;
    const limit = Number(query.limit ?? LIST_LIMIT_DEFAULT);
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
      ...readOptions(request),
      revision: revisionOf(query.revision),
      keysOnly: query.keys_only === "true",
    };
    const { keyValues } = caller;
    const encoding = isStream ? JSON_LINES : JSON_ITEMS;
    if (isStream) await streamList(reply, server, { keyValues, range, options, encoding });
    else if (!isCounted)
      await sendPage(reply, server, { keyValues, range, options, encoding, limit });
    else {
      const { count, revision: latest } = await keyValues.count(range, options);
      const { revision = latest } = options;
      reply.header(REVISION_HEADER, latest).type("application/json");
      return { entries: [], more: false, revision, count } satisfies ListBody;
    }
    return reply;
  });
}

async function sendPage(
  reply: FastifyReply,
  server: Server,
  source: ListSource<RowPage>,
): Promise<void> {
  const { context, url } = reply.request;
  const first = new PagedList(source);
  const small = await first.small();
  if (small !== undefined)
    return void reply
      .header(REVISION_HEADER, first.latest)
      .type(JSON_TYPE)
      .send(Buffer.concat([BODY_START, small.bytes.subarray(1), endOf(first)]));
  const response = await server.longResponses.get(context, {
    permissions: [onKeys("read", source.range)],
    name: url,
    revision: first.latest,
    async build(memory) {
      const list = new PagedList({ ...source, bytesMax: LIST_BYTES_MAX }, memory);
      const { pieces, rest } = await memory.gather(await entriesOf(list));
      pieces.unshift(BODY_START);
      return { revision: list.latest, pieces, rest };
    },
  });
  sendLong(reply.header(REVISION_HEADER, response.built.revision).type(JSON_TYPE), response);
}

/** A `ListBody` after its start. Each page begins with a comma. */
function entriesOf(list: PagedList<RowPage>): Promise<AsyncIterator<Uint8Array>> {
  let isEmpty = true;
  const of = ({ bytes }: RowPage): Uint8Array => {
    const piece = isEmpty ? bytes.subarray(1) : bytes;
    isEmpty &&= bytes.length === 0;
    return piece;
  };
  return list.pieces({ of, end: () => endOf(list) });
}

function endOf({ next, revision }: PagedList<RowPage>): Uint8Array {
  return Buffer.from(`],"more":${next !== undefined},"revision":${revision}}`);
}

async function streamList(
  reply: FastifyReply,
  server: Server,
  source: ListSource<RowPage>,
): Promise<void> {
  const { keyValues, options, range } = source;
  // This is the read barrier, and it keeps those without the right from waiting for memory.
  await keyValues.list(range, 1, { ...options, keysOnly: true });
  const { context } = reply.request;
  const response = await server.longResponses.get(context, {
    permissions: [onKeys("read", range)],
    isStream: true,
    async build(memory) {
      const list = new PagedList(source, memory);
      const pieces = await memory.gather(await list.pieces({ of: ({ bytes }) => bytes }), 0);
      return { revision: list.latest, ...pieces };
    },
  });
  const body = streamOfLines(context, response);
  void reply.header(REVISION_HEADER, response.built.revision).type(NDJSON_TYPE).send(body);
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

const NDJSON_TYPE = "application/x-ndjson";

/** Lines are sent in parts of about this size. */
const PART_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

/**
 * H43: streams a list, one record per line. If it can't be completed, the last line says why:
 * `{"error": …}`.
 */
function streamOfLines(context: RequestContext, response: LongResponse): Readable {
  context.deadlineMs = Number.POSITIVE_INFINITY;
  const revoked = new Promise((resolve) => context.onRevoked(resolve));
  return streamOf(async (write) => {
    const sent = response.send(write, wholeLines).catch((thrown: unknown) => thrown);
    const failure = await Promise.race([revoked, sent]);
    if (failure !== undefined)
      void write(Buffer.from(`${JSON.stringify({ error: problemOfThrown(failure, 0) })}\n`));
  });
}

/** An error can follow any part, so each ends with a line. */
function* wholeLines({ buffer, byteOffset, length }: Uint8Array): Generator<Uint8Array> {
  const page = Buffer.from(buffer, byteOffset, length);
  for (let start = 0, end = 0; start < length; start = end) {
    end = page.indexOf(NEWLINE, start + PART_BYTES) + 1 || length;
    yield page.subarray(start, end);
  }
}
