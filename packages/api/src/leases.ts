/** Schemas of the routes for leases. */
import { answerOf, bodyOf, encoding } from "./body.ts";
import { limitSchema as limit, timeoutMsSchema } from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

const id = {
  type: "string",
  description: "Id of a lease: 1 to 2^64 - 1. It is text, because JSON numbers lose digits.",
  examples: ["1099511627777"],
} as const;

const params = { type: "object", required: ["id"], properties: { id } } as const;

const ttlMs = {
  type: "integer",
  description: "Time to live in milliseconds: how long the lease lives unless it is renewed.",
  examples: [10_000],
} as const;

const revision = { type: "integer", description: "Revision of the store." } as const;

const timeout = bodyOf([], { timeout_ms: timeoutMsSchema });

const granted = {
  description: "The lease.",
  ...answerOf({ id, ttl_ms: ttlMs }),
} as const;

export const grantLeaseSchema = {
  tags: ["leases"],
  summary: "Grant a lease. When it expires or is revoked, its keys are deleted.",
  description: "Renew the lease about three times within its time to live.",
  querystring: timeout,
  body: bodyOf(["ttl_ms"], {
    ttl_ms: { ...ttlMs, description: `${ttlMs.description} 1,000 to 9,000,000,000,000.` },
    id: { ...id, description: "Default: a new id. An id in use is refused." },
  }),
  response: { 200: granted, ...problemResponses },
} as const;

export const keepAliveSchema = {
  tags: ["leases"],
  summary: "Renew a lease, which restarts its TTL.",
  description:
    "Works on any node. After a successful answer, the lease lives for its time to live, counted from the request, even if the leader changes. A lease that does not exist any more is not found.",
  params,
  querystring: timeout,
  response: { 200: granted, ...problemResponses },
} as const;

const shown = answerOf({
  id,
  ttl_ms: ttlMs,
  remaining_ms: {
    type: "integer",
    description: "How long the lease still lives unless it is renewed, in milliseconds.",
  },
  key_count: { type: "integer", description: "Number of all keys." },
  keys: {
    type: "array",
    items: { type: "string" },
    description: "Those that the caller may read, or write and delete; in byte order.",
  },
  key_encoding: {
    ...encoding,
    description: "Encoding of `keys`: base64 only if one of them is not valid UTF-8.",
  },
  more: { type: "boolean", description: "Whether there are more keys after this page." },
  revision,
});

const consulSession = {
  description: "Only if the lease is a session of Consul. `keys` are then those that it holds.",
  ...answerOf({
    id: { type: "string", description: "A UUID. Its first eight bytes are the id of the lease." },
    name: { type: "string" },
    node: { type: "string" },
    checks: {
      type: "array",
      items: { type: "string" },
      description: "It ends when one of these turns critical or goes.",
    },
    behavior: {
      type: "string",
      enum: ["release", "delete"],
      description: "What its end does to its keys.",
    },
    lock_delay_ms: {
      type: "integer",
      description: "For so long after its end, nobody can acquire its keys.",
    },
    ttl: { type: "string", description: "As its client wrote it; empty for none." },
  }),
} as const;

export const showLeaseSchema = {
  tags: ["leases"],
  summary: "Show a lease and its keys.",
  params,
  querystring: bodyOf([], {
    after: { type: "string", description: "Return only keys after this one." },
    after_encoding: { ...encoding, description: "Encoding of `after`; default utf-8." },
    limit: { ...limit, description: `Maximum number of keys. ${limit.description}` },
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem("The lease and one page of its keys.", {
    ...shown,
    properties: { ...shown.properties, consul_session: consulSession },
  }),
} as const;

export const listLeasesSchema = {
  tags: ["leases"],
  summary: "List all leases, sorted by id.",
  querystring: bodyOf([], {
    after: { ...id, description: "Return only leases with a greater id." },
    limit: { ...limit, description: `Maximum number of leases. ${limit.description}` },
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem(
    "One page of the list.",
    answerOf({
      leases: {
        type: "array",
        items: answerOf({ id, ttl_ms: ttlMs, key_count: { type: "integer" } }),
      },
      more: { type: "boolean", description: "Whether there are more leases after this page." },
      revision,
    }),
  ),
} as const;

export const revokeLeaseSchema = {
  tags: ["leases"],
  summary: "Revoke a lease, and delete its keys in one revision.",
  description:
    "Takes the right to delete each of the keys, or `leases:manage`. A session of Consul releases its keys instead, unless its behavior is `delete`.",
  params,
  querystring: timeout,
  response: answerOrProblem(
    "The lease has ended.",
    answerOf({
      deleted: { type: "integer", description: "Number of keys deleted." },
      revision,
    }),
  ),
} as const;

export const listLocksSchema = {
  tags: ["locks"],
  summary: "List the held locks and elections, sorted by name.",
  description: "Also takes the right to read all keys.",
  querystring: bodyOf([], {
    of: {
      type: "string",
      enum: ["leases", "sessions"],
      description:
        "Default leases. With sessions, the keys that Consul's sessions hold, by node and session, and up to 1,000 of each. Such a page ends only between two sessions, may be empty, and knows no waiters.",
    },
    after: { type: "string", description: "`next` of the previous page." },
    limit: { ...limit, description: `Maximum number of locks. ${limit.description}` },
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem(
    "One page of the list.",
    answerOf({
      locks: {
        type: "array",
        items: answerOf({
          name: { type: "string" },
          name_encoding: encoding,
          lease: { ...id, description: "That of the holder." },
          waiters: { type: "integer" },
        }),
      },
      next: { type: ["string", "null"], description: "Null on the last page." },
    }),
  ),
} as const;
