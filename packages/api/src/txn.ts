/** Schemas of transactions (`POST /api/txn`). */
import { answerOf, bodyOf, encoding } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { writeQuery } from "./kv.ts";
import { answerOrProblem } from "./problem.ts";

/** Either `key`, or `prefix`, or `from` with or without `to`. */
const keys = {
  key: { type: "string", description: "One key.", examples: ["a"] },
  prefix: { type: "string", description: "All keys that start with this text." },
  from: { type: "string", description: "All keys from this one on." },
  to: { type: "string", description: "With `from`: only keys below this one." },
  key_encoding: { ...encoding, description: "Encoding of the keys; default utf-8." },
} as const;

const condition = bodyOf([], {
  ...keys,
  exists: { type: "boolean", description: "Whether each key exists." },
  value: { type: "string", description: "Compares the value. Never holds for a missing key." },
  encoding: { ...encoding, description: "Encoding of `value`; default utf-8." },
  version: { type: "integer", minimum: 0, description: "0 for a missing key." },
  create_revision: { type: "integer", minimum: 0, description: "0 for a missing key." },
  mod_revision: { type: "integer", minimum: 0, description: "0 for a missing key." },
  lease: { type: "string", description: "A number; 0 for a key without a lease." },
  is: {
    type: "string",
    enum: ["equal", "not_equal", "greater", "less", "greater_equal", "less_equal"],
    description: "How what the key has compares with what the condition gives; default equal.",
  },
});

const operation = bodyOf(["op"], {
  op: { type: "string", enum: ["get", "put", "delete", "txn"] },
  ...keys,
  value: { type: "string", description: "put: the value, of up to 1,572,864 bytes." },
  encoding: { ...encoding, description: "Encoding of `value`; default utf-8." },
  keep_value: { type: "boolean", description: "put: keep the value of the key, which must exist." },
  lease: { type: "string", description: "put: the lease with which the key ends; default none." },
  keep_lease: { type: "boolean", description: "put: keep the lease of the key, which must exist." },
  flags: {
    type: "string",
    description: "put: the flags that Consul's API shows, from 0 to 2^64 - 1; default 0.",
  },
  return_previous: {
    type: "boolean",
    description: "put, delete: return the records that were there before.",
  },
  revision: {
    type: "integer",
    minimum: 1,
    description:
      "get: read the state of this revision. Default: what the transaction has left so far.",
  },
  returns: {
    type: "string",
    enum: ["records", "keys", "count"],
    description: "get: `keys` leaves out the values, `count` all records; default records.",
  },
  limit: { type: "integer", minimum: 1, description: "get: maximum number of records." },
  txn: {
    type: "object",
    description: "txn: a transaction within this one, with the same fields as the body.",
  },
});

const record = {
  type: "object",
  required: ["key", "key_encoding", "create_revision", "mod_revision", "version", "lease"],
  properties: {
    key: { type: "string" },
    key_encoding: { ...encoding, description: "base64 only if the key is not valid UTF-8." },
    value: { type: "string", description: "Missing if only keys were asked for." },
    encoding: { ...encoding, description: "Encoding of `value`." },
    create_revision: { type: "integer" },
    mod_revision: { type: "integer" },
    version: { type: "integer" },
    lease: { type: "string", description: "The lease of the key; 0 for none." },
  },
} as const;

const result = {
  type: "object",
  required: ["op", "count", "records"],
  properties: {
    op: operation.properties.op,
    count: {
      type: "integer",
      description: "Number of keys that were found, written or deleted; txn: of its results.",
    },
    records: {
      type: "array",
      items: record,
      description: "get: what was found. put, delete: what was there before, if asked for.",
    },
    txn: {
      type: "object",
      additionalProperties: true,
      description: "txn: `succeeded` and `results`, as in the answer.",
    },
  },
} as const;

export const txnSchema = {
  tags: ["keys"],
  summary: "Run a transaction: compare, read, write and delete keys atomically.",
  description:
    "If all conditions hold, `success` runs, otherwise `failure`. Everything happens in one revision or not at all. A transaction that only reads sees one moment and is not written to the log.",
  querystring: writeQuery,
  body: {
    ...bodyOf([], {
      conditions: { type: "array", items: condition, description: "Default: none, which holds." },
      success: { type: "array", items: operation, description: "Runs if all conditions hold." },
      failure: { type: "array", items: operation, description: "Runs if one does not hold." },
    }),
    examples: [
      {
        conditions: [{ key: "a", exists: false }],
        success: [{ op: "put", key: "a", value: "1" }],
        failure: [{ op: "get", key: "a" }],
      },
    ],
  },
  response: answerOrProblem(
    "The transaction was executed.",
    answerOf({
      succeeded: { type: "boolean", description: "Whether the conditions held." },
      revision: {
        type: "integer",
        description: "The revision that it made or, if it changed nothing, the latest one.",
      },
      complete: {
        type: "boolean",
        description:
          "False if this answers a retry within a session, which no longer has the records.",
      },
      results: { type: "array", items: result, description: "One for each operation that ran." },
    }),
  ),
} as const;

export type TxnBody = FromSchema<typeof txnSchema.body>;
export type TxnConditionBody = FromSchema<typeof condition>;
export type TxnOperationBody = FromSchema<typeof operation>;
export type TxnResultBody = FromSchema<typeof result>;
export type TxnRecordBody = FromSchema<typeof record>;
export type TxnAnswerBody = FromSchema<(typeof txnSchema.response)[200]>;
