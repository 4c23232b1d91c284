/** `/v1/kv`: the same keys as `/api/kv`. An index is a revision. An agent passes these requests on. */
import { onKeys } from "@caucus/kv";
import { keyAfter, type ReadOptions, VALUE_BYTES_MAX } from "@caucus/node";
import { ON_KEY, oldKeyBytes, rangeOf, SMALL_RESPONSE_BYTES, sendLong } from "@caucus/server/http";
import { OF_BLOCKING } from "../calls/query.ts";
import { readOptionsOf, tellIndex } from "../calls/reading.ts";
import {
  type ConsulCall,
  type ConsulContext,
  type ConsulRoutes,
  JSON_TYPE,
  setFiltered,
} from "../calls/routes.ts";
import { whileLed } from "../calls/waiting.ts";
import { arrayOf, bufferOf } from "./entries.ts";
import { KeyWaits } from "./key-waits.ts";
import { put, remove } from "./key-writes.ts";
import { listPlan } from "./list-plan.ts";
import { allKeys, type ReadableKeys, readableKeys } from "./readable-keys.ts";

interface KeyContext extends ConsulContext {
  readonly waits: KeyWaits;
}

export function registerKeys(routes: ConsulRoutes, context: ConsulContext): void {
  const bodyLimit = Math.min(VALUE_BYTES_MAX, context.config.bodyLimitBytes);
  const ofKeys = { ...context, waits: new KeyWaits() };
  // Consul also takes this misspelling, which its first versions had.
  const takes = [...OF_BLOCKING, "recurse", "keys", "separator", "seperator", "raw"];
  routes.add("GET kv/*", { ...ON_KEY, kind: "wait", takes }, async (call) => {
    const isList = call.query.has("recurse") || call.query.has("keys");
    const cleaned = /^\/|\/\//.test(call.rest) ? await cleanedUrl(call, isList) : undefined;
    if (cleaned !== undefined) return call.reply.code(301).header("location", cleaned).send();
    return isList ? readList(call, ofKeys) : readKey(call, ofKeys);
  });
  const ofPut = ["cas", "flags", "acquire", "release"];
  routes.add("PUT kv/*", { ...ON_KEY, bodyLimit, takes: ofPut }, (call) => put(call, context));
  routes.add("DELETE kv/*", { ...ON_KEY, takes: ["cas", "recurse"] }, (call) =>
    remove(call, context),
  );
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
  const reading = await whileLed(call, options, read);
  const isBehind =
    options.consistency === "local" && reading.revision < call.query.blocking().index;
  return isBehind ? await whileLed(call, { context: call.request.context }, read) : reading;
}

async function readKey(call: ConsulCall, context: KeyContext): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const { waits } = context;
  const key = oldKeyBytes(rest);
  const keys = (): ReadableKeys => allKeys(call, { from: key, to: keyAfter(key) });
  const { index } = query.blocking();
  const read = () => readNotBehind(call, (options) => request.caller.keyValues.get(key, options));
  let isQuiet = false;
  if (index > 0) {
    // H156: only these numbers are kept, so that a crowd of waits holds no copies of the value.
    const { modRevision, now } = await read().then((first) => ({
      modRevision: first.record?.modRevision ?? 0,
      now: first.revision,
    }));
    if (modRevision === index) isQuiet = !(await waits.changesAfter(call, keys(), now));
    // Any other index may be from before a restore, which has taken the value back.
    else if (modRevision < index && index <= now)
      isQuiet = !(await waits.changes(call, keys(), index));
  }
  const { record, revision } = await read();
  if (record === undefined) {
    tellIndex(call, context, await waits.indexOf(call, keys(), { revision, count: 0 }, isQuiet));
    return reply.code(404).send();
  }
  tellIndex(call, context, record.modRevision);
  if (query.has("raw")) return reply.type("application/octet-stream").send(bufferOf(record.value));
  if (index === 0 || record.value.length <= SMALL_RESPONSE_BYTES)
    return reply.type(JSON_TYPE).send(arrayOf(query, [{ key, record }]));
  return sendLargeKey(call, context, key, record.modRevision);
}

/** H156: the key is read again for the whole crowd, so that those who wait for memory hold no value. */
async function sendLargeKey(
  call: ConsulCall,
  context: KeyContext,
  key: Uint8Array,
  modRevision: number,
): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const answer = await context.server.longResponses.get(request.context, {
    permissions: [onKeys("read", { key })],
    name: `key ${query.has("pretty")} ${rest}`,
    revision: modRevision,
    isCached: true,
    async build(memory) {
      const { record, revision } = await request.caller.keyValues.get(key, {
        consistency: "local",
      });
      if (record === undefined) return { revision, pieces: [] };
      memory.require(Math.ceil(record.value.length / 0.75));
      const pieces = [Buffer.from(arrayOf(query, [{ key, record }]))];
      return { revision: record.modRevision, pieces };
    },
  });
  tellIndex(call, context, answer.built.revision);
  if (answer.built.pieces.length === 0) return reply.code(404).send();
  return sendLong(reply.type(JSON_TYPE), answer);
}

async function readList(call: ConsulCall, context: KeyContext): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const { server, waits } = context;
  const range = rangeOf(rest, undefined);
  const { index } = query.blocking();
  const barrier = () =>
    readNotBehind(call, (options) =>
      readableKeys(call, range).list(range, 1, { ...options, keysOnly: true }),
    );
  const mustWait = index > 0 && index <= (await barrier()).revision;
  const isQuiet = mustWait && !(await waits.changes(call, readableKeys(call, range), index));
  const { revision } = await barrier();
  const keys = readableKeys(call, range);
  if (keys.filter !== "") setFiltered(reply);
  const answer = await server.longResponses.get(request.context, listPlan(call, keys, revision));
  const { built } = answer;
  const { tally } = built;
  const told = await waits.indexOf(call, keys, { revision: built.revision, ...tally }, isQuiet);
  tellIndex(call, context, told);
  if (tally.count === 0 && !(rest === "" && query.has("keys"))) return reply.code(404).send();
  // The number of keys in a streamed list is known only at its end.
  if (tally.count === undefined)
    request.context.onClose(() => {
      if (tally.count !== undefined && !tally.hasSkipped) waits.answered(keys, told, tally.count);
    });
  return sendLong(reply.type(JSON_TYPE), answer);
}
