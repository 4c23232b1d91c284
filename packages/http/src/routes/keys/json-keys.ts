/** The routes that read and write keys. */

import {
  type Consistency,
  deleteSchema,
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
  type RecordBody,
  readBodySchema,
  readPathSchema,
  readQuerySchema,
  writeSchema,
} from "@caucus/api";
import { type Caller, deleteKeys, putKey, type ReadOptions } from "@caucus/node";
import {
  encodedValueBytes,
  invalid,
  keyBytes,
  leaseId,
  oldKeyBytes,
  quote,
  revisionOf,
} from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";
import type { RouteContext } from "../../route-context.ts";
import { timeoutOf, writeOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { toFlags } from "../txn/transaction-input.ts";
import { attachedTo, storedBody } from "./record-json.ts";

/** The key routes of `gossip-and-raft`, and variants of its reads for keys that do not fit in a path. */
export function registerKvRoutes(app: TypedApp, context: RouteContext): void {
  registerWrites(app, context);
  registerReads(app, "/api/read", "local");
  registerReads(app, "/api/consistent_read", "linearizable");
}

function registerWrites(app: TypedApp, { config }: RouteContext): void {
  app.post(
    "/api/write",
    { access: "credential", schema: writeSchema, bodyLimit: config.bodyLimitBytes },
    async (request) => {
      const { flags, key, lease, value, encoding = "utf-8" } = request.body;
      const put = {
        key: keyBytes(key),
        value: encodedValueBytes({ value, encoding }),
        lease: lease === undefined ? 0n : leaseId(lease, "lease"),
        flags: flags === undefined ? 0n : toFlags(flags, "flags"),
      };
      const options = writeOptions(request, config);
      const { revision, index, term } = await putKey(request.caller.keyValues, put, options);
      return { success: true, revision, index, term };
    },
  );
  app.post("/api/delete", { access: "credential", schema: deleteSchema }, async (request) => {
    const { count, revision, index, term } = await deleteKeys(
      request.caller.keyValues,
      { keys: { key: oldKeyBytes(request.body.key) } },
      writeOptions(request, config),
    );
    return { success: true, revision, index, term, deleted: count };
  });
}

type ReadRequest = FastifyRequest<{ Querystring: { readonly timeout_ms?: string | undefined } }>;

function registerReads(app: TypedApp, path: string, consistency: Consistency): void {
  const read = (request: ReadRequest, key: string, revision?: number): Promise<RecordBody> =>
    readKey(request.caller, key, {
      consistency,
      revision,
      ticket: request.ticket,
      timeoutMs: timeoutOf(request.query.timeout_ms),
    });

  app.get(`${path}/*`, { access: "credential", schema: readPathSchema(consistency) }, (request) =>
    read(request, keyOf(request.params["*"], request.query.key)),
  );
  app.get(path, { access: "credential", schema: readQuerySchema(consistency) }, (request) =>
    read(request, request.query.key, revisionOf(request.query.revision)),
  );
  app.post(
    path,
    { access: "credential", config: { onlyReads: true }, schema: readBodySchema(consistency) },
    (request) => read(request, request.body.key),
  );
}

/** The key of a request: the rest of its path, or `?key=` for keys that can't be in a path. */
export function keyOf(path: string, query: string | undefined): string {
  if (query === undefined) return path;
  if (path !== "") throw invalid("the key must be either in the path or in ?key=, not in both");
  return query;
}

async function readKey(
  { keyValues }: Caller,
  key: string,
  options: ReadOptions,
): Promise<RecordBody> {
  const { record } = await keyValues.get(oldKeyBytes(key), options);
  if (record === undefined) {
    const none = { create_revision: 0, mod_revision: 0, version: 0 };
    return { key, value: null, encoding: "utf-8", ...none };
  }
  return Object.assign(storedBody(key, record), attachedTo(record));
}

/** Parses `?limit=` of a list. */
export function listLimit(text: string | undefined): number {
  if (text === undefined) return LIST_LIMIT_DEFAULT;
  const limit = /^\d{1,6}$/.test(text) ? Number(text) : Number.NaN;
  if (limit >= 1 && limit <= LIST_LIMIT_MAX) return limit;
  throw invalid(`limit must be an integer from 1 to ${LIST_LIMIT_MAX}, not ${quote(text)}`);
}
