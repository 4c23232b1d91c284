/** The schemas of what loads a cluster, and of slowing a caller down. */
import { answerOf, bodyOf } from "./body.ts";
import { timeoutMsSchema } from "./kv.ts";
import { answerOrProblem } from "./problem.ts";

const number = (description: string) => ({ type: "number", description }) as const;
const integer = (description: string) => ({ type: "integer", description }) as const;
const limit = {
  type: "string",
  description: "Rows of each list, from 1 to 100. Default 20.",
  "x-range": [1, 100],
  examples: ["20"],
} as const;
const depth = { type: "string", enum: ["1", "2", "3"] } as const;

const traffic = answerOf({
  name: { type: "string", description: "A caller or a prefix; empty in the total." },
  calls: number("Per second."),
  received: number("Bytes of requests per second."),
  sent: number("Bytes of answers and events per second."),
  time: number("The durations of the calls, in ms per second. Waits and streams don't count."),
  errors: number("Calls per second that failed, or whose client left. A missing key is no error."),
  watches: integer("Open watches and blocking queries."),
});

export const topSchema = {
  tags: ["cluster"],
  summary: "List the cluster's busiest callers and prefixes of the last 10 to 20 seconds.",
  querystring: bodyOf([], {
    sort: {
      type: "string",
      enum: ["calls", "received", "sent", "time", "errors", "watches"],
      description: "Default: calls.",
    },
    depth: { ...depth, description: "The folders in a prefix. Default 2." },
    limit,
  }),
  response: answerOrProblem(
    "The traffic.",
    answerOf({
      total: traffic,
      callers: { type: "array", items: traffic },
      prefixes: { type: "array", items: traffic },
      is_filtered: {
        type: "boolean",
        description: "Whether prefixes are left out: each takes `read` on all of it.",
      },
      missing: {
        type: "array",
        description: "The members whose calls are not included.",
        items: answerOf({
          id: { type: "integer" },
          reason: { type: "string", enum: ["no answer"] },
        }),
      },
    }),
  ),
} as const;

const usage = answerOf({
  prefix: { type: "string" },
  keys: { type: "integer" },
  bytes: integer("Of the keys and their values, before compression."),
  versions: integer("Replaced and deleted values that are still stored."),
  history_bytes: integer("Of those versions."),
});

export const usageSchema = {
  tags: ["keys"],
  summary: "Get the storage used by keys and their history, by prefix.",
  querystring: bodyOf([], {
    prefix: { type: "string", description: "Takes `read` on all of it. Default: all keys." },
    depth: { ...depth, description: "The folders below the prefix. Default 1." },
    limit,
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem(
    "The largest prefixes. Each key counts in one; writes during the scan count in part.",
    answerOf({ total: usage, prefixes: { type: "array", items: usage } }),
  ),
} as const;

const throttle = {
  caller: {
    type: "string",
    description: "As `/api/top` names it.",
    examples: ["address:10.0.0.7"],
  },
  calls_per_second: {
    ...integer("At each member. 0 removes the throttle."),
    minimum: 0,
    maximum: 1_000_000,
  },
} as const;

export const listThrottlesSchema = {
  tags: ["cluster"],
  summary: "List the throttled callers.",
  querystring: bodyOf([], { timeout_ms: timeoutMsSchema }),
  response: answerOrProblem(
    "The throttles.",
    answerOf({ throttles: { type: "array", items: answerOf(throttle) } }),
  ),
} as const;

export const setThrottleSchema = {
  ...listThrottlesSchema,
  summary: "Set or remove a caller's throttle.",
  body: bodyOf(["caller", "calls_per_second"], throttle),
} as const;
