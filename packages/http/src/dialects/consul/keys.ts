/** `/v1/kv`: the same keys as `/api/kv`. An index is a revision. An agent passes these requests on. */
import { Readable } from "node:stream";
import { LIST_LIMIT_MAX } from "@caucus/api";
import {
  CheckedCaller,
  compareBytes,
  deleteKeys,
  type KeyCondition,
  type KeyEntry,
  type KeyRange,
  keyAfter,
  type ListOptions,
  onKeys,
  putKey,
  type ReadOptions,
  VALUE_BYTES_MAX,
  type WriteOptions,
} from "@caucus/node";
import { waitForChange } from "@caucus/server";
import { leaderLabel, type RouteContext } from "../../route-context.ts";
import { KeyList } from "../../routes/keys/key-list.ts";
import { invalid, keyBytes, oldKeyBytes, rangeOf } from "../../schemas/key-value-input.ts";
import { OF_BLOCKING } from "./query.ts";
import { type ConsulCall, type ConsulRoutes, JSON_TYPE, setIndex } from "./routes.ts";
import { BEYOND_WAIT_MS, waitWithin } from "./waiting.ts";

export function registerKeys(routes: ConsulRoutes, context: RouteContext): void {
  const config = {};
  const bodyLimit = Math.min(VALUE_BYTES_MAX, context.config.bodyLimitBytes);
  const takes = [...OF_BLOCKING, "recurse", "keys", "separator", "raw"];
  routes.add("GET kv/*", { config, takes }, (call) => {
    const { query } = call;
    const isList = query.has("recurse") || query.has("keys");
    if (isList && query.has("raw")) throw invalid("raw can't be combined with recurse or keys");
    if (query.text("separator") && !query.has("keys")) throw invalid("separator needs keys");
    return isList ? readList(call, context) : readKey(call, context);
  });
  routes.add("PUT kv/*", { config, bodyLimit, takes: ["cas", "flags"] }, (call) =>
    put(call, context),
  );
  routes.add("DELETE kv/*", { config, takes: ["cas", "flags", "recurse"] }, (call) =>
    remove(call, context),
  );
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

/** Resolves with false if no key of the range is known to have changed after `revision`. */
function changes(
  { query, reply, request }: ConsulCall,
  { server }: RouteContext,
  range: KeyRange,
  revision: number,
): Promise<boolean> {
  return waitWithin(reply, server.stopping, query.blocking().waitMs, (signal) =>
    waitForChange(request.caller.keyValues, range, { revision, signal, waitMs: BEYOND_WAIT_MS }),
  );
}

async function readKey(call: ConsulCall, context: RouteContext): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const key = oldKeyBytes(rest);
  const { index } = query.blocking();
  const read = () => readNotBehind(call, (options) => request.caller.keyValues.get(key, options));
  let { record, revision } = await read();
  let isSame = false;
  if (index > 0 && index <= revision && (record?.modRevision ?? 0) <= index) {
    // The history may not reach back to the last write of a key that is still there.
    const since = record === undefined ? index : revision;
    isSame = !(await changes(call, context, { from: key, to: keyAfter(key) }, since));
    ({ record, revision } = await read());
  }
  tellIndex(call, context, record?.modRevision ?? (isSame ? index : revision));
  if (record === undefined) return void reply.code(404);
  if (!query.has("raw")) return [entryOf({ key, record })];
  return reply.type("application/octet-stream").send(bufferOf(record.value));
}

async function readList(call: ConsulCall, context: RouteContext): Promise<unknown> {
  const { query, reply, request, rest } = call;
  const { keyValues } = request.caller;
  const range = rangeOf(rest, undefined);
  const { index } = query.blocking();
  let isSame = false;
  if (index > 0) {
    const { revision } = await readNotBehind(call, (options) =>
      keyValues.list(range, 1, { ...options, keysOnly: true }),
    );
    isSame = index <= revision && !(await changes(call, context, range, index));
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
  const itemsOf = query.has("keys") ? namesBelow(rest, query.text("separator")) : entriesOf;
  const { first } = await begin({});
  if (first.entries.length === 0) return void reply.code(404);
  if (first.next === undefined) return itemsOf(first.entries);
  // A stream holds a page that no budget counts, so it takes one of the few views.
  const view = await keyValues.openView(range);
  try {
    const begun = await begin({ view });
    const pieces = piecesOf(begun.list.pages(begun.first), (page) => query.json(itemsOf(page)));
    const body = Readable.from(pieces, { objectMode: false, highWaterMark: 1 });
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

function tellIndex(call: ConsulCall, { config, node }: RouteContext, index: number): void {
  const isLocal = readOptionsOf(call).consistency === "local";
  const contactMs = isLocal ? config.registry?.registry.sinceContactMs : 0;
  setIndex(call.reply, Math.max(1, index), leaderLabel(node) !== undefined, contactMs);
}

async function put(call: ConsulCall, context: RouteContext): Promise<boolean> {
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

async function remove(call: ConsulCall, context: RouteContext): Promise<boolean> {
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

function writeOptionsOf({ request }: ConsulCall, { config }: RouteContext): WriteOptions {
  const isWanted = (): boolean => !request.raw.socket.destroyed;
  return { forward: config.forwardWrites, trace: request, isWanted };
}
