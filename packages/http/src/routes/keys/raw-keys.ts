/**
 * The routes whose path is a key and whose body is its value, byte for byte. `/api/kv/compact` and
 * `/api/kv/retention` are no keys: those two go through `?key=`, like `.` and `..`.
 */
import {
  deleteKeySchema,
  type FromSchema,
  getKeySchema,
  type KeyBody,
  putKeySchema,
  type WriteQuery,
} from "@caucus/api";
import {
  deleteKeys,
  type KeyCondition,
  type KeyPut,
  type KeyReading,
  type KeysWritten,
  keyAfter,
  putKey,
  VALUE_BYTES_MAX,
  type WriteOptions,
} from "@caucus/node";
import {
  acceptAnyBytes,
  integerOf,
  invalid,
  keyBytes,
  leaseId,
  ON_KEY,
  oldKeyBytes,
  prefers,
  problemOf,
  revisionOf,
  sendProblem,
} from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { REVISION_HEADER } from "../../hooks/cluster-header.ts";
import type { RouteContext } from "../../route-context.ts";
import { readOptions, writeOptions } from "../../schemas/request-options.ts";
import type { SchemaTypes, TypedApp } from "../../schemas/schema-types.ts";
import { LEASE_TTL_MS } from "../locks/leases.ts";
import { keyOf } from "./json-keys.ts";
import { longPoll, waitOf } from "./long-poll.ts";
import { storedBody } from "./record-json.ts";
import { etagOf, isKnown, type Match, matchOf, writeConditions } from "./write-condition.ts";

const PATH = "/api/kv/*";
const RESERVED: readonly string[] = ["compact", "retention"];
const BYTES = "application/octet-stream";
const JSON_TYPE = "application/json";
const NOT_KEPT = "no-store, no-transform";

/** In a scope of their own, because their bodies are values and not JSON. */
export async function registerKeyRoutes(app: TypedApp, context: RouteContext): Promise<void> {
  await app.register(async (scope) => {
    acceptAnyBytes(scope, context.config.slices);
    const typed = scope.withTypeProvider<SchemaTypes>();
    registerRead(typed, context);
    registerWrites(typed, context);
  });
}

function registerRead(app: TypedApp, { server }: RouteContext): void {
  app.get(PATH, { ...ON_KEY, kind: "wait", schema: getKeySchema }, async (request, reply) => {
    const { caller, params, query } = request;
    const { keyValues } = caller;
    const key = keyAt(params["*"], query.key);
    const revision = revisionOf(query.revision);
    const options = Object.assign(readOptions(request), { revision });
    const bytes = oldKeyBytes(key);
    const wait = waitOf(query);
    const match = matchOf(request.headers);
    if (wait !== undefined) {
      const after = wait.revision ?? (await keyValues.get(bytes, options)).revision;
      const rules = { ...options, ...wait, revision: after };
      await longPoll(server, reply, { from: bytes, to: keyAfter(bytes) }, rules);
    }
    let reading = await keyValues.get(bytes, options);
    // To a client that has seen more than this node, an old value would look like a change.
    if (options.consistency === "local" && reading.revision < (wait?.revision ?? 0)) {
      reading = await keyValues.get(bytes, { ...options, consistency: "linearizable" });
    }
    return sendReading(request, reply, { key, match }, reading);
  });
}

function sendReading(
  { headers }: FastifyRequest,
  reply: FastifyReply,
  { key, match }: { readonly key: string; readonly match: Match },
  { record, revision }: KeyReading,
): FastifyReply {
  reply.header(REVISION_HEADER, revision);
  if (record === undefined)
    return sendProblem(reply, problemOf("not_found", "there is no such key"));
  const etag = etagOf(record.modRevision);
  setEtag(reply, record.modRevision);
  // Whether the answer is JSON depends on `Accept`.
  const vary = reply.getHeader("vary");
  reply.header("vary", vary === undefined ? "Accept" : `${vary}, Accept`);
  if (typeof match === "object" && !match.includes(record.modRevision)) {
    const detail = "the key is not as If-Match demands";
    return sendProblem(
      reply.header("cache-control", NOT_KEPT),
      problemOf("precondition_failed", detail),
    );
  }
  if (!prefers(headers.accept, JSON_TYPE, BYTES)) {
    if (isKnown(headers["if-none-match"], etag)) return reply.code(304).send();
    const { buffer, byteLength, byteOffset } = record.value;
    return reply.type(BYTES).send(Buffer.from(buffer, byteOffset, byteLength));
  }
  const body: KeyBody = {
    ...storedBody(key, record),
    lease: record.lease === 0n ? null : String(record.lease),
    revision,
  };
  // H48: both forms have the same ETag, so a cache would take one for the other.
  return reply.header("cache-control", NOT_KEPT).type(JSON_TYPE).send(body);
}

/**
 * Caches must ask each time. Proxies must not compress, because they then make the ETag weak, and no
 * write could match it. nginx ignores `no-transform`, but leaves alone what has an encoding.
 */
function setEtag(reply: FastifyReply, modRevision: number): void {
  reply.header("etag", etagOf(modRevision));
  reply.header("cache-control", "no-cache, no-transform").header("content-encoding", "identity");
}

function registerWrites(app: TypedApp, context: RouteContext): void {
  const bodyLimit = Math.min(VALUE_BYTES_MAX, context.config.bodyLimitBytes);
  app.put(PATH, { ...ON_KEY, schema: putKeySchema, bodyLimit }, async (request, reply) => {
    const { body, params, query } = request;
    const key = keyBytes(keyAt(params["*"], query.key));
    // Without a body, there is nothing to parse.
    const value = body instanceof Uint8Array ? body : new Uint8Array(0);
    const { lease, ttlMs } = leaseOf(query);
    const written = await write(context, request, key, (conditions, options) =>
      putKey(request.caller.keyValues, { key, value, lease, ttlMs, conditions }, options),
    );
    if ("current" in written) return refuse(reply, written.current);
    const { index, lease: owner, revision, term } = written;
    setEtag(reply, revision);
    return owner === 0n ? { revision, index, term } : { revision, index, term, lease: `${owner}` };
  });
  app.delete(PATH, { ...ON_KEY, schema: deleteKeySchema }, async (request, reply) => {
    const key = oldKeyBytes(keyAt(request.params["*"], request.query.key));
    const written = await write(context, request, key, (conditions, options) =>
      deleteKeys(request.caller.keyValues, { keys: { key }, conditions }, options),
    );
    if ("current" in written) return refuse(reply, written.current);
    const { count, index, revision, term } = written;
    return { revision, index, term, deleted: count };
  });
}

/** The conditions of a write do not hold. */
interface Refused {
  /** Revision of the last write of the key; undefined if there is no such key, or nobody looked. */
  readonly current: number | undefined;
}

async function write(
  { config }: RouteContext,
  request: FastifyRequest<{ Querystring: WriteQuery }>,
  key: Uint8Array,
  attempt: (conditions: readonly KeyCondition[], options: WriteOptions) => Promise<KeysWritten>,
): Promise<KeysWritten | Refused> {
  const options = writeOptions(request, config);
  const match = matchOf(request.headers);
  const untried = new Set(typeof match === "object" ? match : []);
  if (untried.size > 1 && options.session !== undefined) {
    throw invalid("If-Match must have only one ETag in a session, where a write is one command");
  }
  // A command can name only one revision. If the key has another one of the list, that is tried next.
  for (let wanted = typeof match === "object" ? match.at(-1) : match; ; ) {
    const conditions = writeConditions(key, request.headers, wanted);
    if (match !== undefined && wanted === undefined) return { current: undefined };
    const written = await attempt(conditions, options);
    if (written.succeeded) return written;
    const current = written.previous[0]?.record.modRevision;
    if (current === undefined || current === wanted || !untried.delete(current)) return { current };
    wanted = current;
  }
}

function refuse(reply: FastifyReply, current: number | undefined): FastifyReply {
  if (current !== undefined) setEtag(reply, current);
  const detail = "the key is not as If-Match or If-None-Match demands; nothing was written";
  return sendProblem(reply, {
    ...problemOf("precondition_failed", detail),
    outcome: "not_applied",
  });
}

type PutQuery = FromSchema<typeof putKeySchema.querystring>;

function leaseOf({ lease, ttl_ms }: PutQuery): Required<Pick<KeyPut, "lease" | "ttlMs">> {
  const id = lease === undefined ? 0n : leaseId(lease, "lease");
  return {
    lease: id,
    ttlMs: ttl_ms === undefined ? undefined : integerOf("ttl_ms", ttl_ms, LEASE_TTL_MS),
  };
}

function keyAt(path: string, query: string | undefined): string {
  if (query !== undefined || !RESERVED.includes(path)) return keyOf(path, query);
  throw invalid(`/api/kv/${path} is not a key; use /api/kv/?key=${path}`);
}
