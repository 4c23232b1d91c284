/** `/v1/kv`: the same keys as `/api/kv`. An index is a revision. An agent passes these requests on. */
import { Readable } from "node:stream";
import { LIST_LIMIT_MAX } from "@caucus/api";
import {
  type KeyEntry,
  keyAfter,
  type ListOptions,
  type ReadOptions,
  VALUE_BYTES_MAX,
} from "@caucus/node";
import { KeyList } from "@caucus/server/internal";
import { oldKeyBytes, rangeOf } from "@caucus/server/internal/http";
import { OF_BLOCKING } from "../calls/query.ts";
import { piecesOf, readOptionsOf, tellIndex } from "../calls/reading.ts";
import {
  type ConsulCall,
  type ConsulContext,
  type ConsulRoutes,
  JSON_TYPE,
} from "../calls/routes.ts";
import { bufferOf, entryOf, jsonOf } from "./entries.ts";
import { KeyWaits } from "./key-waits.ts";
import { put, remove } from "./key-writes.ts";

export function registerKeys(routes: ConsulRoutes, context: ConsulContext): void {
  const config = {};
  const bodyLimit = Math.min(VALUE_BYTES_MAX, context.config.bodyLimitBytes);
  const waits = new KeyWaits(context.server.stopping);
  // Consul also takes this misspelling, which its first versions had.
  const takes = [...OF_BLOCKING, "recurse", "keys", "separator", "seperator", "raw"];
  routes.add("GET kv/*", { config, takes }, async (call) => {
    const isList = call.query.has("recurse") || call.query.has("keys");
    const cleaned = /^\/|\/\//.test(call.rest) ? await cleanedUrl(call, isList) : undefined;
    if (cleaned !== undefined) return call.reply.redirect(cleaned, 301);
    return isList ? readList(call, context, waits) : readKey(call, context, waits);
  });
  const ofPut = ["cas", "flags", "acquire", "release"];
  routes.add("PUT kv/*", { config, bodyLimit, takes: ofPut }, (call) => put(call, context));
  routes.add("DELETE kv/*", { config, takes: ["cas", "recurse"] }, (call) => remove(call, context));
}

/**
 * Consul redirects a path with two slashes in a row to the one with a single slash. The keys of Caucus
 * may have such slashes, so a read is redirected only if that turns nothing into something.
 */
async function cleanedUrl(call: ConsulCall, isList: boolean): Promise<string | undefined> {
  const { request, rest } = call;
  const exists = async (path: string): Promise<boolean> => {
    const { from, to } = rangeOf(path, undefined);
    const range = { from, to: isList ? to : keyAfter(from) };
    const options = { ...readOptionsOf(call), keysOnly: true };
    return (await request.caller.keyValues.list(range, 1, options)).entries.length > 0;
  };
  const single = (path: string): string => path.replace(/\/{2,}/g, "/");
  const cleaned = single(`/${rest}`).slice(1);
  const isMeant =
    !(await exists(rest).catch(() => false)) && (await exists(cleaned).catch(() => false));
  const url = request.url.replace(/^[^?]*/, single);
  return isMeant && url !== request.url ? url : undefined;
}

/** A stale read must not be older than what its client has seen. */
async function readNotBehind<Reading extends { readonly revision: number }>(
  call: ConsulCall,
  read: (options: ReadOptions) => Promise<Reading>,
): Promise<Reading> {
  const options = readOptionsOf(call);
  const reading = await read(options);
  const isBehind =
    options.consistency === "local" && reading.revision < call.query.blocking().index;
  return isBehind ? await read({ trace: call.request }) : reading;
}

async function readKey(
  call: ConsulCall,
  context: ConsulContext,
  waits: KeyWaits,
): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const key = oldKeyBytes(rest);
  const range = { from: key, to: keyAfter(key) };
  const { index } = query.blocking();
  const read = () => readNotBehind(call, (options) => request.caller.keyValues.get(key, options));
  let { record, revision } = await read();
  let isSame = false;
  if (index > 0 && index <= revision && (record?.modRevision ?? 0) <= index) {
    // Any other index may be from before a restore, which has taken the value back.
    const isCurrent = record?.modRevision === index;
    isSame = !(await (isCurrent
      ? waits.changesAfter(call, range, revision)
      : waits.changes(call, range, index)));
    ({ record, revision } = await read());
  }
  tellIndex(call, context, record?.modRevision ?? (isSame ? index : revision));
  if (record === undefined && !isSame) waits.answered(range, revision, 0);
  if (record === undefined) return void reply.code(404);
  if (!query.has("raw")) return reply.type(JSON_TYPE).send(arrayOf(call, [{ key, record }]));
  return reply.type("application/octet-stream").send(bufferOf(record.value));
}

async function readList(
  call: ConsulCall,
  context: ConsulContext,
  waits: KeyWaits,
): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const { keyValues } = request.caller;
  const range = rangeOf(rest, undefined);
  const { index } = query.blocking();
  let isSame = false;
  if (index > 0) {
    const { revision } = await readNotBehind(call, (options) =>
      keyValues.list(range, 1, { ...options, keysOnly: true }),
    );
    isSame = index <= revision && !(await waits.changes(call, range, index));
  }
  const begin = async (more: ListOptions) => {
    const read = async (options: ReadOptions) => {
      const list = new KeyList(keyValues, range, {
        ...options,
        ...more,
        keysOnly: query.has("keys"),
      });
      const first = await list.first(LIST_LIMIT_MAX);
      return { list, first, revision: list.revision };
    };
    const begun = await readNotBehind(call, read);
    // The store's revision also rises with other keys, which would look like a change.
    tellIndex(call, context, isSame ? index : begun.revision);
    return begun;
  };
  const separator = query.text("separator") || query.text("seperator");
  const namesOf = query.has("keys") ? namesBelow(rest, separator) : undefined;
  const textOf = (page: readonly KeyEntry[]): string =>
    namesOf === undefined ? arrayOf(call, page) : query.json(namesOf(page));
  const { first, revision } = await begin({});
  if (first.next === undefined && !isSame) waits.answered(range, revision, first.entries.length);
  if (first.entries.length === 0) return void reply.code(404);
  if (first.next === undefined) return reply.type(JSON_TYPE).send(textOf(first.entries));
  // A stream holds a page that no budget counts, so it takes one of the few views.
  const view = await keyValues.openView(range);
  try {
    const begun = await begin({ view });
    let count = 0;
    const pieces = piecesOf(begun.list.pages(begun.first), (page) => {
      count += page.length;
      return textOf(page);
    });
    const body = Readable.from(pieces, { objectMode: false, highWaterMark: 1 });
    if (!isSame) body.once("end", () => waits.answered(range, begun.revision, count));
    return reply.type(JSON_TYPE).send(body.once("close", () => view.close()));
  } catch (thrown) {
    view.close();
    throw thrown;
  }
}

function arrayOf({ query }: ConsulCall, entries: readonly KeyEntry[]): string {
  return jsonOf(query, entries.map(entryOf), entries);
}

/** For the pages of one list, in order. Keys that are the same up to the separator give one name. */
function namesBelow(prefix: string, separator: string): (page: readonly KeyEntry[]) => string[] {
  let last: string | undefined;
  return (page) =>
    page.flatMap(({ key }) => {
      const whole = bufferOf(key).toString();
      const at = separator === "" ? -1 : whole.indexOf(separator, prefix.length);
      const name = at < 0 ? whole : whole.slice(0, at + separator.length);
      if (name === last) return [];
      last = name;
      return [name];
    });
}
