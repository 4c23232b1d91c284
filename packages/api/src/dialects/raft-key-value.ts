/** Schemas of the routes of `raft-key-value`. */
import { answerOf } from "../body.ts";
import { forceQuerySchema, labelSchema } from "../cluster.ts";
import type { FromSchema } from "../from-schema.ts";
import { timeoutMsSchema, writeQueryProperties } from "../kv.ts";
import { raftKeyValueMetricsSchema } from "../metrics.ts";

const logId = {
  type: ["object", "null"],
  required: ["term", "index"],
  properties: { term: { type: "integer" }, index: { type: "integer" } },
} as const;

const membership = {
  type: ["object", "null"],
  properties: {
    learners: { type: "array", items: { type: "integer" } },
    configs: { type: "array", items: { type: "array", items: { type: "integer" } } },
    all_members: { type: "array", items: { type: "integer" } },
  },
} as const;

const written = answerOf({
  log_id: logId,
  data: {
    type: "object",
    required: ["value"],
    properties: {
      value: { type: ["string", "null"] },
      version: { type: "integer", description: "Only for CompareAndSet." },
    },
  },
  membership,
});

export type WrittenBody = FromSchema<typeof written>;

const learnerAdded = answerOf({ membership_log_id: logId, matched: logId });

const failed = {
  type: "object",
  description:
    "An error that the original program does not have: bad input, overload or unknown outcome.",
  required: ["Err"],
  properties: { Err: { type: "object", additionalProperties: true } },
} as const;

function answerSchema<const Ok>(summary: string, ok: Ok) {
  return {
    summary,
    response: {
      200: {
        type: "object",
        description: "Exactly one of Ok and Err.",
        properties: { Ok: ok, Err: { type: "object", additionalProperties: true } },
      },
      "4xx": failed,
      "5xx": failed,
    },
  } as const;
}

const key = { type: "string", minLength: 1, examples: ["foo"] } as const;
const value = { type: "string", examples: ["bar"] } as const;
const version = { type: "integer", minimum: 0 } as const;
const labelText = { type: "string", pattern: "^[1-9][0-9]{0,15}$", examples: ["2"] } as const;
const address = { type: "string", examples: ["127.0.0.1:21002"] } as const;

/**
 * The schema of a body such as `{"Set": {…}}`: one field, named after the request, whose value is
 * an object with exactly `fields`.
 */
function writeRequest(name: string, fields: Readonly<Record<string, object>>) {
  const content = {
    type: "object",
    additionalProperties: false,
    required: Object.keys(fields),
    properties: fields,
  };
  return {
    type: "object",
    additionalProperties: false,
    required: [name],
    properties: { [name]: content },
  };
}

export const initSchema = answerSchema(
  "Create a cluster with this node as its only voter. No body, {} or [].",
  { type: "null" },
);

export const writeSchema = {
  ...answerSchema("Set, AddNode or CompareAndSet. Works on any node.", written),
  querystring: { type: "object", properties: writeQueryProperties },
  body: {
    oneOf: [
      writeRequest("Set", { key, value }),
      writeRequest("AddNode", { id: labelSchema, addr: address }),
      writeRequest("CompareAndSet", { key, expected_version: version, value }),
    ],
  },
} as const;

const keyRequest = { ...key, description: "The key." } as const;
const readQuery = { type: "object", properties: { timeout_ms: timeoutMsSchema } } as const;
const valueReply = { type: "string", description: "Empty if the key does not exist." } as const;

export const readSchema = {
  ...answerSchema("Read a key from the local state of this node.", valueReply),
  querystring: readQuery,
  body: keyRequest,
} as const;

export const linearizableReadSchema = {
  ...answerSchema("Read a key, linearizably.", valueReply),
  querystring: readQuery,
  body: keyRequest,
} as const;

export const addLearnerSchema = {
  ...answerSchema("Add a learner.", learnerAdded),
  body: {
    description: '2, "2", [2, "host:port"] or {node_id, api_addr, rpc_addr}.',
    anyOf: [
      labelSchema,
      labelText,
      {
        type: "array",
        prefixItems: [{ anyOf: [labelSchema, labelText] }, address],
        minItems: 2,
        maxItems: 2,
        examples: [[2, "127.0.0.1:21002"]],
      },
      {
        type: "object",
        additionalProperties: false,
        required: ["node_id"],
        properties: {
          node_id: { anyOf: [labelSchema, labelText] },
          api_addr: address,
          rpc_addr: address,
          raft_addr: address,
        },
      },
    ],
  },
} as const;

export const changeMembershipSchema = {
  ...answerSchema("Change the voters.", written),
  body: {
    description: '[1, 2], or "[1, 2]" as a JSON string.',
    anyOf: [
      { type: "array", items: labelSchema, minItems: 1, uniqueItems: true, examples: [[1]] },
      { type: "string", examples: ["[1]"] },
    ],
  },
  querystring: { type: "object", properties: forceQuerySchema.properties },
} as const;

export const listNodesSchema = answerSchema("Nodes recorded by AddNode.", {
  type: "object",
  additionalProperties: { type: "string" },
});

export const metricsSchema = answerSchema("Metrics.", raftKeyValueMetricsSchema);
