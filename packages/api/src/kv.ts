/** Schemas of the routes that read and write keys. */
import { answerOf, bodyOf, encoding, optionalString } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

export const LIST_LIMIT_DEFAULT = 100;
export const LIST_LIMIT_MAX = 1_000;

const key = {
  type: "string",
  description: "1 to 3,900 bytes of UTF-8.",
  examples: ["hello"],
} as const;
export const timeoutMsSchema = {
  type: "string",
  description: "Timeout in milliseconds, 1 to 60,000; default 5,000.",
  "x-range": [1, 60_000],
  examples: ["1000"],
} as const;

export const limitSchema = {
  type: "string",
  description: `1 to ${LIST_LIMIT_MAX}; default ${LIST_LIMIT_DEFAULT}.`,
  "x-range": [1, LIST_LIMIT_MAX],
} as const;

export const revisionSchema = {
  type: "string",
  description: "Read the state as it was at this revision. Default: the latest one.",
  examples: ["2"],
} as const;

export const STALE_MS_MAX = 86_400_000;

export const consistencyProperties = {
  consistency: {
    type: "string",
    enum: ["linearizable", "local"],
    description:
      "Default linearizable; local may return stale data, and waits only for a `revision` that this node lacks.",
  },
  max_stale_ms: {
    type: "string",
    "x-range": [1, STALE_MS_MAX],
    description:
      "Read what this node has if that is not too old: the answer has at least every write that was acknowledged this many milliseconds before the request, 1 to 86,400,000. If the node can't tell, it asks the leader first.",
    examples: ["1000"],
  },
} as const;

const sessionNumber = { type: "string", examples: ["1"] } as const;

export const writeQueryProperties = {
  timeout_ms: timeoutMsSchema,
  forward: {
    type: "string",
    enum: ["true", "false"],
    description:
      "false: a follower fails with not_leader instead of forwarding the write to the leader.",
  },
  session: {
    ...sessionNumber,
    description: "Session that makes the write count once, however often it is sent.",
  },
  sequence: {
    ...sessionNumber,
    description: "With `session`: number of the write, counted from 1. A retry has the same one.",
  },
  lowest_unanswered: {
    ...sessionNumber,
    description:
      "With `session`: lowest sequence whose answer the client still needs; default `sequence`.",
  },
  lock: {
    type: "string",
    description:
      "With `token`: write only if that token holds this lock, or leads this election, at the moment of the write. Otherwise the code is `lock_lost`.",
    examples: ["backup"],
  },
  token: { type: "string", description: "With `lock`: the fencing token.", examples: ["2"] },
} as const;
export const writeQuery = bodyOf([], writeQueryProperties);

export type WriteQuery = FromSchema<typeof writeQuery>;

const written = {
  description: "The write is committed and applied.",
  ...answerOf({
    success: { type: "boolean" },
    revision: {
      type: "integer",
      description: "Revision of the whole store; increases by one with each write.",
    },
    index: { type: "integer", description: "Index in the Raft log." },
    term: { type: "integer" },
  }),
} as const;

export const stored = {
  description: "A key and its value.",
  ...answerOf({
    key: { type: "string" },
    value: { type: "string" },
    encoding: {
      ...encoding,
      description: "Encoding of `value`: base64 only if the bytes are not valid UTF-8.",
    },
    create_revision: {
      type: "integer",
      description: "Revision of the write that created the key.",
    },
    mod_revision: { type: "integer", description: "Revision of the last write to the key." },
    version: { type: "integer", description: "Number of writes since the key was created." },
  }),
} as const;

const attached = {
  lease: { type: "string", description: "The lease of the key, if it has one." },
  flags: { type: "string", description: "The flags that Consul's API shows, unless they are 0." },
  holder: { type: "string", description: "The session of Consul that holds the key, if any." },
} as const;

const record = {
  ...stored,
  description:
    "A key and its value. If the key does not exist, `value` is null and all numbers are 0.",
  properties: { ...stored.properties, value: optionalString, ...attached },
} as const;

export type StoredBody = FromSchema<typeof stored>;
export type RecordBody = FromSchema<typeof record>;

export const writeSchema = {
  tags: ["keys"],
  summary: "Set a key. Works on any node.",
  querystring: writeQuery,
  body: bodyOf(["key", "value"], {
    key,
    value: { type: "string", description: "Up to 1,572,864 bytes." },
    encoding: {
      ...encoding,
      description: "Encoding of `value`; default utf-8.",
    },
    lease: {
      type: "string",
      description: "Id of the lease with which the key dies. Without one, the key stays.",
      examples: ["1099511627777"],
    },
    flags: {
      type: "string",
      description: "The flags that Consul's API shows, from 0 to 2^64 - 1; default 0.",
    },
  }),
  response: { 200: written, ...problemResponses },
} as const;

export type WriteBody = FromSchema<typeof writeSchema.body>;

export const deleteSchema = {
  tags: ["keys"],
  summary: "Delete a key. Works on any node.",
  querystring: writeQuery,
  body: bodyOf(["key"], { key }),
  response: {
    200: {
      description: written.description,
      ...answerOf({
        ...written.properties,
        deleted: { type: "integer", description: "1, or 0 if the key did not exist." },
      }),
    },
    ...problemResponses,
  },
} as const;

export type DeleteBody = FromSchema<typeof deleteSchema.body>;

const READ_SUMMARY = {
  local: "Read a key locally, which may return stale data. Waits only for a requested `revision`.",
  linearizable: "Read a key's value with linearizable consistency.",
} as const;

export type Consistency = keyof typeof READ_SUMMARY;

function answerOfRead(consistency: Consistency) {
  return {
    tags: ["keys"],
    summary: READ_SUMMARY[consistency],
    response: { 200: record, ...problemResponses },
  } as const;
}

/** The rest of the path is the key. It may contain slashes, raw or as %2F. */
export function readPathSchema(consistency: Consistency) {
  return {
    ...answerOfRead(consistency),
    params: { type: "object", required: ["*"], properties: { "*": key } },
    querystring: bodyOf([], {
      timeout_ms: timeoutMsSchema,
      key: { ...key, description: "The key, if it is not in the path." },
    }),
  } as const;
}

/** For keys such as `.` and `..`, which HTTP clients remove from a path. */
export function readQuerySchema(consistency: Consistency) {
  return {
    ...answerOfRead(consistency),
    querystring: bodyOf(["key"], { key, revision: revisionSchema, timeout_ms: timeoutMsSchema }),
  } as const;
}

export function readBodySchema(consistency: Consistency) {
  return {
    ...answerOfRead(consistency),
    querystring: bodyOf([], { timeout_ms: timeoutMsSchema }),
    body: bodyOf(["key"], { key }),
  } as const;
}

const entry = {
  ...stored,
  properties: {
    ...stored.properties,
    key_encoding: {
      ...encoding,
      description: "Encoding of `key`: base64 only if the bytes are not valid UTF-8.",
    },
    ...attached,
  },
} as const;

const listed = answerOf({
  entries: { type: "array", items: entry, description: "In byte order of the keys." },
  more: {
    type: "boolean",
    description:
      "Whether to ask for another page. With an old `revision`, that may turn out to be empty.",
  },
  revision: { type: "integer", description: "The revision that this page shows." },
});

const page = {
  description: "One page of a list.",
  ...listed,
  properties: {
    ...listed.properties,
    count: { type: "integer", description: "With `count_only`: the number of keys." },
  },
} as const;

export type ListBody = FromSchema<typeof page>;
export type ListEntryBody = ListBody["entries"][number];

/** The records of many keys, page by page or as a stream. */
export const listSchema = {
  tags: ["keys"],
  summary: "List records in byte order of their keys. Linearizable by default.",
  description:
    "A page ends at `limit` records or 4 MiB. If `more` is true, request the next page with the last key of this one as `after`, and with its `revision`, so that all pages show the same moment. With `Accept: application/x-ndjson`, the answer is the whole list, one record per line, and no compaction affects it. Once its revision is compacted, the client must take a page every 30 s, and finish within an hour. If it can't be completed, the last line has an `error`.",
  querystring: {
    type: "object",
    additionalProperties: false,
    properties: {
      prefix: { type: "string", description: "Prefix of the keys; default all keys." },
      from: { type: "string", description: "Return only keys from this one on." },
      to: { type: "string", description: "Return only keys before this one." },
      after: {
        type: "string",
        description: "Return only keys after this one, which need not exist.",
      },
      limit: limitSchema,
      after_encoding: {
        ...encoding,
        description: "Encoding of `after`, which is the `key_encoding` of that key; default utf-8.",
      },
      keys_only: {
        type: "string",
        enum: ["true", "false"],
        description: "true: leave all values empty. Large ones are then not even read.",
      },
      count_only: {
        type: "string",
        enum: ["true", "false"],
        description: "true: return no records, only the number of all keys, in `count`.",
      },
      revision: {
        type: "string",
        description: "List the state as it was at this revision. Default: the latest one.",
      },
      ...consistencyProperties,
      timeout_ms: timeoutMsSchema,
    },
  },
  response: {
    200: {
      description: "One page of a list, or the whole list.",
      content: {
        "application/json": { schema: page },
        "application/x-ndjson": { schema: { type: "string" } },
      },
    },
    ...problemResponses,
  },
} as const;

export type ListQuery = FromSchema<typeof listSchema.querystring>;
