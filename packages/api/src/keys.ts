/** Schemas of the routes under `/api/kv`, whose path is the key and whose body is the value. */
import { answerOf, bodyOf } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import {
  consistencyProperties,
  revisionSchema,
  stored,
  timeoutMsSchema,
  writeQueryProperties,
} from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

const key = {
  type: "string",
  description: "The key, if it can't be in the path: `.`, `..`, `compact` and `retention`.",
  examples: ["hello"],
} as const;
const params = {
  type: "object",
  required: ["*"],
  properties: { "*": { type: "string", description: "The key.", examples: ["hello"] } },
} as const;

const conditions = {
  type: "object",
  properties: {
    "if-match": { type: "string", description: "ETags, of which the key must have one, or `*`." },
    "if-none-match": {
      type: "string",
      description: "In a read: ETags of values that the client has. In a write: `*`.",
    },
  },
} as const;

const record = {
  type: "object",
  required: [...stored.required, "lease", "revision"],
  properties: {
    ...stored.properties,
    lease: {
      type: ["string", "null"],
      description: "Id of the lease with which the key dies; null for none.",
    },
    revision: { type: "integer", description: "Latest revision of the store." },
  },
} as const;

export type KeyBody = FromSchema<typeof record>;

export const getKeySchema = {
  tags: ["keys"],
  summary: "Read a key. The response body is the raw value.",
  description:
    "With `Accept: application/json`, the answer also has the revisions and the version of the key. `ETag` is the revision of its last write, for `If-Match`; the header `Caucus-Revision` is the latest revision of the store. A missing key is answered with 404. Linearizable by default.",
  params,
  headers: conditions,
  querystring: bodyOf([], {
    key,
    revision: revisionSchema,
    wait: {
      type: "string",
      description:
        "Answer only once the key has changed, or after this time, 1ms to 60s. Compare the `ETag` to tell which.",
      examples: ["5ms"],
    },
    after_revision: {
      type: "string",
      description:
        "With `wait`: wait for a change after this revision, which may have happened already. Default: the latest one.",
      examples: ["1"],
    },
    ...consistencyProperties,
    timeout_ms: timeoutMsSchema,
  }),
  response: {
    200: {
      description: "The value.",
      content: {
        "application/octet-stream": { schema: { type: "string" } },
        "application/json": { schema: record },
      },
    },
    304: {
      description:
        "`If-None-Match` has the revision of the last write, and the value is asked for without JSON.",
      type: "null",
    },
    ...problemResponses,
  },
} as const;

const CONDITIONS =
  "`If-Match` writes only if one of its ETags is that of the last write of the key, and `If-Match: *` only if the key exists. Otherwise, the answer is 412, and its `ETag` is the present one.";

const written = answerOf({
  revision: { type: "integer", description: "Latest revision of the store after the write." },
  index: { type: "integer", description: "Index in the Raft log." },
  term: { type: "integer" },
});

export const putKeySchema = {
  tags: ["keys"],
  summary: "Set a key to the bytes of the body, whatever its content type.",
  description: `${CONDITIONS} \`If-None-Match: *\` writes only if the key does not exist.`,
  params,
  headers: conditions,
  querystring: bodyOf([], {
    key,
    lease: {
      type: "string",
      description: "Id of the lease with which the key dies. Without one, the key stays.",
      examples: ["1099511627777"],
    },
    ttl_ms: {
      type: "string",
      description:
        "Grant a new lease with this time to live, in milliseconds, in the same step. `lease` is its id, if it matters. Otherwise it ends when the key is written again or deleted, unless it was renewed or shared.",
      examples: ["10000"],
    },
    ...writeQueryProperties,
  }),
  body: {
    content: {
      "application/octet-stream": { schema: { description: "Up to 1,572,864 bytes." } },
    },
  },
  response: {
    200: {
      description: "The write is committed and applied.",
      ...written,
      properties: {
        ...written.properties,
        lease: { type: "string", description: "Id of the lease of the key, if it has one." },
      },
    },
    ...problemResponses,
  },
} as const;

export const deleteKeySchema = {
  tags: ["keys"],
  summary: "Delete a key.",
  description: CONDITIONS,
  params,
  headers: conditions,
  querystring: bodyOf([], { key, ...writeQueryProperties }),
  response: answerOrProblem(
    "The delete is committed and applied.",
    answerOf({
      ...written.properties,
      deleted: { type: "integer", description: "1, or 0 if the key did not exist." },
    }),
  ),
} as const;
