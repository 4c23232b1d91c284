/**
 * Schemas of the key routes of `raft-cluster`. Fastify validates requests with them, and the
 * OpenAPI document shows them. The routes themselves check what schemas cannot express, such as
 * byte lengths, or that each `set` has a value.
 */
import { answerOf, bodyOf } from "../body.ts";
import type { FromSchema } from "../from-schema.ts";
import { timeoutMsSchema } from "../kv.ts";
import { outcomeSchema } from "../problem.ts";

const failed = {
  type: "object",
  required: ["error"],
  additionalProperties: false,
  properties: {
    error: { type: "string", description: "What is wrong, as a sentence." },
    outcome: outcomeSchema,
  },
} as const;

/** All errors of this dialect have this format. */
export const failedResponses = {
  "4xx": { description: "Bad input, or refused in the current state.", ...failed },
  "5xx": {
    description:
      "503: definitely not applied, for example because this node is not the leader. 504: may have been applied.",
    ...failed,
  },
} as const;

const key = { type: "string", description: "1 to 3,900 bytes of UTF-8." } as const;
const value = { type: "string", description: "Up to 1,572,864 bytes of UTF-8." } as const;
const optionalValue = { type: ["string", "null"] } as const;

const encoding = {
  type: "string",
  enum: ["base64"],
  description: "Present only if the bytes are not valid UTF-8.",
} as const;

const writeQuery = bodyOf([], {
  timeout_ms: timeoutMsSchema,
  forward: {
    type: "string",
    enum: ["true", "false"],
    description:
      "Whether a follower forwards the write to the leader. Default true at the root, unless the node was " +
      "started with forward_writes = false; default false under /dialects/raft-cluster.",
  },
});

/** The answer `{success, message}`. */
export const succeeded = answerOf({ success: { type: "boolean" }, message: { type: "string" } });

function writeSchema<const Body, const Answer>(summary: string, body: Body, answer: Answer) {
  return {
    summary,
    querystring: writeQuery,
    body,
    response: { 200: answer, ...failedResponses },
  } as const;
}

export const getSchema = {
  summary: "Read what this node has applied; `value` is null if the key does not exist.",
  querystring: bodyOf(["key"], { key }),
  response: {
    200: {
      type: "object",
      required: ["key", "value"],
      properties: { key: { type: "string" }, value: optionalValue, encoding },
    },
    ...failedResponses,
  },
} as const;

export const setSchema = writeSchema(
  "Set a key.",
  bodyOf(["key", "value"], { key, value }),
  succeeded,
);

export const removeSchema = writeSchema(
  "Delete a key. Succeeds even if it does not exist.",
  bodyOf(["key"], { key }),
  succeeded,
);

export const getSetSchema = writeSchema(
  "Set a key and return its previous value, atomically.",
  bodyOf(["key", "value"], { key, value }),
  {
    type: "object",
    required: ["success", "key", "old_value", "new_value"],
    properties: {
      success: { type: "boolean" },
      key: { type: "string" },
      old_value: { ...optionalValue, description: "Null if the key did not exist." },
      old_value_encoding: encoding,
      new_value: { type: "string" },
    },
  },
);

const operations = {
  type: "array",
  items: bodyOf(["op", "key"], {
    op: { type: "string", enum: ["set", "delete"] },
    key,
    value: { ...optionalValue, description: "Required for set; ignored for delete." },
  }),
} as const;

const LIMITS =
  "At most 1,024 operations and conditions, and 4,194,304 bytes of keys and values together.";

export const batchWriteSchema = {
  ...writeSchema(
    "Set and delete many keys atomically: all of them or none.",
    bodyOf(["operations"], { operations }),
    succeeded,
  ),
  description: `Takes one log entry and one revision. ${LIMITS}`,
} as const;

const conditions = {
  type: "array",
  items: bodyOf(["key", "op"], {
    key,
    op: {
      type: "string",
      enum: [
        "exists",
        "not_exists",
        "equal",
        "not_equal",
        "greater",
        "less",
        "greater_equal",
        "less_equal",
      ],
    },
    value: {
      ...optionalValue,
      description: "Required for comparisons; ignored for exists and not_exists.",
    },
  }),
} as const;

const transaction = bodyOf(["conditions", "if_then"], {
  conditions,
  if_then: operations,
  else_then: { ...operations, description: "Default none." },
  return_previous: { type: "boolean", description: "Default false." },
});

export type OperationBody = FromSchema<typeof operations.items>;
export type ConditionBody = FromSchema<typeof conditions.items>;
export type TransactionBody = FromSchema<typeof transaction>;

export const transactionSchema = {
  ...writeSchema(
    "Atomically run `if_then` if all conditions hold, or else `else_then`.",
    transaction,
    {
      type: "object",
      required: ["success", "branch", "prev_values"],
      properties: {
        success: { type: "boolean" },
        branch: { type: "boolean", description: "True if if_then ran." },
        prev_values: {
          type: "array",
          items: optionalValue,
          description:
            "With return_previous: for each operation of that branch, in order, the value that its key " +
            "had before the transaction; null if the key did not exist.",
        },
        prev_values_encodings: {
          type: "array",
          items: { type: ["string", "null"], enum: ["base64", null] },
          description:
            "Encoding of each of prev_values. Present only if one of them is not valid UTF-8.",
        },
      },
    },
  ),
  description:
    "Values are compared byte by byte, as unsigned bytes of UTF-8; a prefix is less than the longer " +
    'value. So "10" is less than "9". A key that does not exist meets not_exists and not_equal, but ' +
    `no other condition. An empty list of conditions always holds. ${LIMITS}`,
} as const;

export const prefixSchema = {
  summary: "List keys and values by prefix, in byte order, as this node has applied them.",
  description:
    "All items are from the same moment. A response holds at most 1,000 keys and 4,194,304 bytes. " +
    "Larger results are an error, unless `limit` requests pages: then `more` says whether there is " +
    "another page; request it with the last key as `after`.",
  querystring: bodyOf(["prefix"], {
    prefix: { type: "string", description: "Empty for all keys." },
    limit: { type: "string", description: "1 to 1,000.", "x-range": [1, 1_000] },
    after: { type: "string", description: "Return only keys after this one." },
  }),
  response: {
    200: {
      type: "object",
      required: ["success", "prefix", "count", "items"],
      properties: {
        success: { type: "boolean" },
        prefix: { type: "string" },
        count: { type: "integer" },
        items: {
          type: "array",
          items: {
            type: "object",
            required: ["key", "value"],
            properties: { key: { type: "string" }, value: { type: "string" }, encoding },
          },
        },
        more: {
          type: "boolean",
          description: "Whether there are more keys. Present only with `limit`.",
        },
      },
    },
    ...failedResponses,
  },
} as const;
