/** Schemas of the routes for locks and elections. An election is a lock whose holder has a value. */
import { answerOf, bodyOf, encoding } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { timeoutMsSchema } from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

export type LockKind = "locks" | "elections";

const name = {
  type: "string",
  description: "1 to 1,024 bytes. In a path, write a slash as %2F.",
  examples: ["backup"],
} as const;
const params = { type: "object", required: ["name"], properties: { name } } as const;

const lease = {
  type: "string",
  description: "Id of the lease. When it ends, so does its claim to the lock.",
  examples: ["1099511627777"],
} as const;
const token = {
  type: "integer",
  description: "The fencing token. That of each holder is greater than those of all before it.",
} as const;
const tokenText = { ...token, type: "string", examples: ["2"] } as const;
const value = {
  type: "string",
  description: "What observers see of the holder, such as its address. Up to 4,096 bytes.",
} as const;
const revision = { type: "integer", description: "Revision of the store." } as const;

/** The fields of an `acquire` on a WebSocket. */
export const acquireFields = { name, lease, value } as const;

export const claimSchema = {
  description: "The place of a lease in the queue of a lock.",
  ...answerOf({
    key: { type: "string", description: "The key that stands for this place." },
    lease,
    token,
    revision,
  }),
} as const;

export type ClaimBody = FromSchema<typeof claimSchema>;

export function acquireSchema(kind: LockKind) {
  return {
    tags: [kind],
    summary: kind === "locks" ? "Acquire a lock." : "Campaign in an election.",
    description: `Succeeds once the lease is the holder. Otherwise the answer is 409 with the code \`lock_held\`. Waiters are
served in order of arrival, and their leases are renewed for them. One whose connection closes leaves the queue. A
request that is sent again with the same lease finds its place.

With \`Accept: text/event-stream\`, the default is to wait for ever. The message \`queued\` then comes after each renewal,
four times within the time to live and at least every five seconds. The last message is \`acquired\` or \`error\`.`,
    params,
    querystring: bodyOf([], {
      wait: {
        type: "string",
        description: "How long to wait in the queue, 1ms to 60s. Default: not at all.",
        examples: ["5ms"],
      },
      timeout_ms: timeoutMsSchema,
    }),
    body: bodyOf(["lease"], { lease, value }),
    response: {
      200: {
        description: "The lease is the holder. From now on, you must renew it yourself.",
        content: {
          "application/json": { schema: claimSchema },
          "text/event-stream": { schema: claimSchema },
        },
      },
      ...problemResponses,
    },
  } as const;
}

export function showLockSchema(kind: LockKind) {
  return {
    tags: [kind],
    summary: kind === "locks" ? "Show who holds a lock." : "Get or wait for an election's leader.",
    params,
    querystring: bodyOf([], {
      wait: {
        type: "string",
        description:
          "Answer only once the holder, its value or the queue has changed, or after this time, 1ms to 60s.",
        examples: ["5ms"],
      },
      after_revision: {
        type: "string",
        description: "With `wait`: the `revision` of the last answer. Default: the latest one.",
        examples: ["1"],
      },
      timeout_ms: timeoutMsSchema,
    }),
    response: answerOrProblem(
      "The holder, and how many wait behind it.",
      answerOf({
        holder: {
          ...answerOf({
            key: claimSchema.properties.key,
            lease,
            token,
            value,
            encoding: { ...encoding, description: "base64 only if `value` is not valid UTF-8." },
          }),
          type: ["object", "null"],
          description: "The holder, or null if there is none.",
        },
        waiters: { type: "integer" },
        revision,
      }),
    ),
  } as const;
}

export function releaseSchema(kind: LockKind) {
  return {
    tags: [kind],
    summary: `${kind === "locks" ? "Release a lock" : "Resign from an election"}, or leave the queue.`,
    description:
      "If that has happened already, the reason of the error is `no_claim`; if the lease has ended, `unknown_lease`; if the token is another's, `wrong_token`.",
    params,
    querystring: bodyOf(["lease", "token"], {
      lease,
      token: tokenText,
      timeout_ms: timeoutMsSchema,
    }),
    response: answerOrProblem("The lease has given up its place.", answerOf({ revision })),
  } as const;
}

export const proclaimSchema = {
  tags: ["elections"],
  summary: "Change the value that an election's leader publishes (proclaim).",
  description: "Refused with the code `lock_lost` unless the token is that of the leader.",
  params,
  querystring: bodyOf(["token"], { token: tokenText, timeout_ms: timeoutMsSchema }),
  body: bodyOf(["value"], { value }),
  response: answerOrProblem("Observers see the new value.", answerOf({ revision })),
} as const;
