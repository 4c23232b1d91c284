/** `/v1/kv`: the same keys as `/api/kv`. An index is a revision. An agent passes these requests on. */
import { Readable } from "node:stream";
import { LIST_LIMIT_MAX } from "@caucus/api";
import {
  CheckedCaller,
  compareBytes,
  deleteKeys,
  type KeyCondition,
  type KeyEntry,
  keyAfter,
  type ListOptions,
  onKeys,
  putKey,
  type ReadOptions,
  VALUE_BYTES_MAX,
  type WriteOptions,
} from "@caucus/node";
import { KeyList } from "@caucus/server/internal";
import { invalid, keyBytes, leaderLabel, oldKeyBytes, rangeOf } from "@caucus/server/internal/http";
import { OF_BLOCKING } from "../calls/query.ts";
import { NO_SESSIONS } from "../calls/refusals.ts";
import type { ConsulContext } from "../calls/routes.ts";
import { type ConsulCall, type ConsulRoutes, JSON_TYPE, setIndex } from "../calls/routes.ts";
import { KeyWaits } from "./key-waits.ts";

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
  const refuses = { acquire: NO_SESSIONS, release: NO_SESSIONS };
  routes.add("PUT kv/*", { config, bodyLimit, refuses, takes: ["cas", "flags"] }, (call) =>
    put(call, context),
  );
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

function readOptionsOf({ query, request }: ConsulCall): ReadOptions {
  const maxStaleMs = query.durationMs("max_stale") || undefined;
  const isLocal = query.has("stale") || maxStaleMs !== undefined;
  return { consistency: isLocal ? "local" : "linearizable", maxStaleMs, trace: request };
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
  if (!query.has("raw")) return [entryOf({ key, record })];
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
  const itemsOf = query.has("keys") ? namesBelow(rest, separator) : entriesOf;
  const { first, revision } = await begin({});
  if (first.next === undefined && !isSame) waits.answered(range, revision, first.entries.length);
  if (first.entries.length === 0) return void reply.code(404);
  if (first.next === undefined) return itemsOf(first.entries);
  // A stream holds a page that no budget counts, so it takes one of the few views.
  const view = await keyValues.openView(range);
  try {
    const begun = await begin({ view });
    let count = 0;
    const pieces = piecesOf(begun.list.pages(begun.first), (page) => {
      count += page.length;
      return query.json(itemsOf(page));
    });
    const body = Readable.from(pieces, { objectMode: false, highWaterMark: 1 });
    if (!isSame) body.once("end", () => waits.answered(range, begun.revision, count));
    return reply.type(JSON_TYPE).send(body.once("close", () => view.close()));
  } catch (thrown) {
    view.close();
    throw thrown;
  }
}

/** Joins the arrays of all pages. */
async function* piecesOf(
  pages: AsyncIterable<readonly KeyEntry[]>,
  arrayOf: (page: readonly KeyEntry[]) => string,
): AsyncGenerator<string> {
  let before = "[";
  for await (const page of pages) {
    const items = arrayOf(page).slice(1, -1);
    if (items === "") continue;
    yield before + items;
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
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

function entriesOf(page: readonly KeyEntry[]): object[] {
  return page.map(entryOf);
}

function entryOf({ key, record }: KeyEntry): object {
  return {
    LockIndex: 0,
    Key: bufferOf(key).toString(),
    Flags: 0,
    Value: bufferOf(record.value).toString("base64") || null,
    CreateIndex: record.createRevision,
    ModifyIndex: record.modRevision,
  };
}

function bufferOf({ buffer, byteLength, byteOffset }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

function tellIndex(call: ConsulCall, { config, node }: ConsulContext, index: number): void {
  const isLocal = readOptionsOf(call).consistency === "local";
  const contactMs = isLocal ? config.registry?.registry.sinceContactMs : 0;
  setIndex(call.reply, Math.max(1, index), leaderLabel(node) !== undefined, contactMs);
}

async function put(call: ConsulCall, context: ConsulContext): Promise<boolean> {
  const { body, caller } = call.request;
  const key = keyBytes(call.rest);
  const value = body instanceof Uint8Array ? body : new Uint8Array(0);
  const cas = casOf(call);
  if (await isStored(call, key, value, cas)) return true;
  const conditions = conditionsOf(key, cas);
  const options = writeOptionsOf(call, context);
  return (await putKey(caller.keyValues, { key, value, conditions }, options)).succeeded;
}

/** A write that changes nothing keeps the index, so that it wakes nobody. */
async function isStored(
  { request: { caller } }: ConsulCall,
  key: Uint8Array,
  value: Uint8Array,
  cas: number | undefined,
): Promise<boolean> {
  const demands = [onKeys("read", { key }), onKeys("write", { key })];
  if (caller instanceof CheckedCaller && caller.denial(demands) !== undefined) return false;
  // Most writes change something, and the local read spares them a round to the leader.
  for (const consistency of ["local", "linearizable"] as const) {
    const { record } = await caller.keyValues.get(key, { consistency });
    if (record?.lease !== 0n || (cas ?? record.modRevision) !== record.modRevision) return false;
    if (compareBytes(record.value, value) !== 0) return false;
  }
  await caller.require(demands);
  return true;
}

async function remove(call: ConsulCall, context: ConsulContext): Promise<boolean> {
  const { query, request, rest } = call;
  const cas = casOf(call);
  if (cas !== undefined && query.has("recurse"))
    throw invalid("cas can't be combined with recurse");
  const keys = query.has("recurse") ? rangeOf(rest, undefined) : { key: oldKeyBytes(rest) };
  const conditions = "key" in keys ? conditionsOf(keys.key, cas) : [];
  const options = writeOptionsOf(call, context);
  const { previous, succeeded } = await deleteKeys(
    request.caller.keyValues,
    { keys, conditions },
    options,
  );
  // A key that is gone already counts as deleted, whatever the condition.
  return succeeded || previous.length === 0;
}

function casOf({ query }: ConsulCall): number | undefined {
  if (!query.integer("flags")) return query.integer("cas");
  throw invalid("flags other than 0 are not supported; put them into the value");
}

/** The revision of a key that does not exist is 0. */
function conditionsOf(key: Uint8Array, cas: number | undefined): KeyCondition[] {
  if (cas === undefined) return [];
  return [{ keys: { key }, field: "modRevision", comparison: "equal", operand: cas }];
}

function writeOptionsOf({ request }: ConsulCall, { config }: ConsulContext): WriteOptions {
  const isWanted = (): boolean => !request.raw.socket.destroyed;
  return { forward: config.forwardWrites, trace: request, isWanted };
}
