/** The routes that read and write keys. */

import {
  type Consistency,
  deleteSchema,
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
  ON_KEY,
  oldKeyBytes,
  revisionOf,
} from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { RouteContext } from "../../route-context.ts";
import { readOptions, writeOptions } from "../../schemas/request-options.ts";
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
    { ...ON_KEY, schema: writeSchema, bodyLimit: config.bodyLimitBytes },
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
  app.post("/api/delete", { ...ON_KEY, schema: deleteSchema }, async (request) => {
    const { count, revision, index, term } = await deleteKeys(
      request.caller.keyValues,
      { keys: { key: oldKeyBytes(request.body.key) } },
      writeOptions(request, config),
    );
    return { success: true, revision, index, term, deleted: count };
  });
}

function registerReads(app: TypedApp, path: string, consistency: Consistency): void {
  const read = (request: FastifyRequest, key: string, revision?: number): Promise<RecordBody> =>
    readKey(request.caller, key, Object.assign(readOptions(request, consistency), { revision }));

  app.get(`${path}/*`, { ...ON_KEY, schema: readPathSchema(consistency) }, (request) =>
    read(request, keyOf(request.params["*"], request.query.key)),
  );
  app.get(path, { ...ON_KEY, schema: readQuerySchema(consistency) }, (request) =>
    read(request, request.query.key, revisionOf(request.query.revision)),
  );
  app.post(path, { ...ON_KEY, effect: "none", schema: readBodySchema(consistency) }, (request) =>
    read(request, request.body.key),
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
