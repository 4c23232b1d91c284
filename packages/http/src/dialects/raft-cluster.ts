/**
 * `raft-cluster`, the key-value API of a Raft cluster. Reads are local. At the root, a follower
 * forwards writes to the leader. Under the dialect's own prefix, it refuses writes and names the
 * leader.
 */
import { LIST_LIMIT_MAX } from "@caucus/api";
import {
  batchWriteSchema,
  getSchema,
  getSetSchema,
  prefixSchema,
  removeSchema,
  setSchema,
  transactionSchema,
} from "@caucus/api/dialects/raft-cluster";
import { assert } from "@caucus/base";
import { type KeyEntry, LIST_BYTES_MAX } from "@caucus/node";
import { PagedList } from "@caucus/server";
import {
  invalid,
  keyBytes,
  ON_KEY,
  oldKeyBytes,
  rangeOf,
  refuseBadEncoding,
  valueBytes,
} from "@caucus/server/http";
import type { Dialect, RouteContext } from "../route-context.ts";
import { type TextOrBase64, textOrBase64 } from "../routes/keys/record-json.ts";
import { writeOptions } from "../schemas/request-options.ts";
import type { TypedApp } from "../schemas/schema-types.ts";
import { registerRaftClusterAdmin } from "./raft-cluster-admin.ts";
import { formatErrors, refuseRaftClusterPath } from "./raft-cluster-error.ts";
import { toOperations, toTransaction } from "./raft-cluster-input.ts";

const LOCAL = { consistency: "local" } as const;

export const raftCluster: Dialect = {
  name: "raft-cluster",
  summary: "Keys, transactions and members of a Raft cluster",
  isOfGossip: false,
  register,
  refuse: refuseRaftClusterPath,
};

/** Other modules register `/health`, `/metrics` and `/members` at the root, for all dialects. */
function register(app: TypedApp, everywhere: RouteContext, prefix: string): void {
  const { config, node } = everywhere;
  formatErrors(app, node);
  const forwardWrites = prefix === "" && config.forwardWrites;
  const context: RouteContext = { ...everywhere, config: { ...config, forwardWrites } };
  registerReads(app, prefix);
  registerWrites(app, context, prefix);
  registerAtomicWrites(app, context, prefix);
  registerRaftClusterAdmin(app, context, prefix);
}

function registerReads(app: TypedApp, prefix: string): void {
  app.get(
    `${prefix}/get`,
    { ...ON_KEY, schema: getSchema, preValidation: refuseBadEncoding },
    async ({ caller, query: { key } }) => {
      const { record } = await caller.keyValues.get(oldKeyBytes(key), LOCAL);
      return { key, ...(record === undefined ? { value: null } : valueBody(record.value)) };
    },
  );
  app.get(
    `${prefix}/prefix`,
    { ...ON_KEY, schema: prefixSchema, preValidation: refuseBadEncoding },
    async ({ caller, query }) => {
      const { after, limit } = query;
      const limitMax = Number(limit ?? LIST_LIMIT_MAX);
      const list = new PagedList<readonly KeyEntry[]>({
        keyValues: caller.keyValues,
        range: rangeOf(query.prefix, after),
        limit: limitMax,
        bytesMax: LIST_BYTES_MAX,
        options: LOCAL,
      });
      let entries = await list.page();
      while (!list.isDone) entries = await list.page();
      const more = list.next !== undefined;
      if (more && limit === undefined) throw tooMany(entries.length);
      const items = entries.map(({ key, record }) => ({
        key: Buffer.from(key).toString("utf8"),
        ...valueBody(record.value),
      }));
      const part = limit === undefined ? {} : { more };
      return { success: true, prefix: query.prefix, count: items.length, items, ...part };
    },
  );
}

function tooMany(found: number): Error {
  return invalid(
    `more than ${found} keys start with this prefix, but a response has at most ` +
      `${LIST_LIMIT_MAX} keys and ${LIST_BYTES_MAX} bytes; read them in parts with limit= and after=`,
  );
}

function registerWrites(app: TypedApp, { config }: RouteContext, prefix: string): void {
  app.post(
    `${prefix}/set`,
    { ...ON_KEY, schema: setSchema, bodyLimit: config.bodyLimitBytes },
    async (request) => {
      const { key, value } = request.body;
      const command = { kind: "put", key: keyBytes(key), value: valueBytes(value) } as const;
      await request.caller.keyValues.write(command, writeOptions(request, config));
      return { success: true, message: `Key '${key}' set successfully` };
    },
  );
  app.post(`${prefix}/delete`, { ...ON_KEY, schema: removeSchema }, async (request) => {
    const { key } = request.body;
    const command = { kind: "delete", key: oldKeyBytes(key) } as const;
    await request.caller.keyValues.write(command, writeOptions(request, config));
    return { success: true, message: `Key '${key}' deleted successfully` };
  });
  app.post(
    `${prefix}/getset`,
    { ...ON_KEY, schema: getSetSchema, bodyLimit: config.bodyLimitBytes },
    async (request) => {
      const { key, value } = request.body;
      const command = {
        kind: "get-and-set",
        key: keyBytes(key),
        value: valueBytes(value),
      } as const;
      const { result } = await request.caller.keyValues.write(
        command,
        writeOptions(request, config),
      );
      const previous = result.kind === "done" ? result.previous : undefined;
      const old = previous === undefined ? undefined : textOrBase64(previous.value);
      return {
        success: true,
        key,
        old_value: old?.value ?? null,
        ...(old?.encoding === "base64" ? { old_value_encoding: old.encoding } : {}),
        new_value: value,
      };
    },
  );
}

function registerAtomicWrites(app: TypedApp, { config }: RouteContext, prefix: string): void {
  app.post(
    `${prefix}/batch_write`,
    { ...ON_KEY, schema: batchWriteSchema, bodyLimit: config.bodyLimitBytes },
    async (request) => {
      const operations = toOperations(request.body.operations, "operations");
      if (operations.length === 0) return { success: true, message: "No operations to perform" };
      const command = { kind: "batch", operations } as const;
      await request.caller.keyValues.write(command, writeOptions(request, config));
      const message = `Batch write successful: ${operations.length} operations applied`;
      return { success: true, message };
    },
  );
  app.post(
    `${prefix}/txn`,
    { ...ON_KEY, schema: transactionSchema, bodyLimit: config.bodyLimitBytes },
    async (request) => {
      const command = toTransaction(request.body);
      const { result } = await request.caller.keyValues.write(
        command,
        writeOptions(request, config),
      );
      assert(result.kind === "transaction", "a transaction must have the result of a transaction");
      const previous = result.previous.map((record) => record && textOrBase64(record.value));
      return {
        success: true,
        branch: result.succeeded,
        prev_values: previous.map((found) => found?.value ?? null),
        ...encodingsOf(previous),
      };
    },
  );
}

/**
 * `raft-cluster` has no format for values that are not text. Such a value is sent in base64, and an
 * extra field says so.
 */
function valueBody(bytes: Uint8Array): { readonly value: string; readonly encoding?: "base64" } {
  const { value, encoding } = textOrBase64(bytes);
  return encoding === "base64" ? { value, encoding } : { value };
}

function encodingsOf(values: readonly (TextOrBase64 | undefined)[]): object {
  if (!values.some((found) => found?.encoding === "base64")) return {};
  const encodings = values.map((found) => (found?.encoding === "base64" ? "base64" : null));
  return { prev_values_encodings: encodings };
}
