/** Schemas of the routes that tell when keys were changed, and by whom. */
import { answerOf, bodyOf, encoding } from "./body.ts";
import { timeoutMsSchema } from "./kv.ts";
import { answerOrProblem } from "./problem.ts";

const change = answerOf({
  type: {
    type: "string",
    enum: ["put", "delete", "expired", "revoked"],
    description: "The last two are deletions by the end of a lease.",
  },
  key: { type: "string" },
  key_encoding: { ...encoding, description: "base64 only if the key is not valid UTF-8." },
});

const revision = {
  description: "The changes of one revision. A large one comes in several of these.",
  ...answerOf({
    revision: { type: "integer" },
    time_ms: {
      type: ["integer", "null"],
      description: "The cluster's date, in ms since the epoch. Known from state level 12.",
    },
    user: {
      type: ["string", "null"],
      description: "Known in a cluster with a secret, and shown to callers with cluster:operate.",
    },
    changes: { type: "array", items: change },
  }),
} as const;

export const changesSchema = {
  tags: ["keys"],
  summary: "List when keys were changed, and by whom, oldest first.",
  querystring: bodyOf([], {
    prefix: {
      type: "string",
      description: "All keys that start with this text. Default: all keys.",
    },
    key: { type: "string", description: "One key, instead of a prefix." },
    revision: {
      type: "string",
      description:
        "The first revision, or `next` of the page before. Default: the oldest one that is kept.",
    },
    until: { type: "string", description: "The last revision. Default: the latest one." },
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem(
    "A page of about a thousand changes at most.",
    answerOf({
      revisions: { type: "array", items: revision },
      until: { type: "integer", description: "Pass it on with `next`." },
      next: {
        type: ["string", "null"],
        description: "Where the next page begins. Even an empty page can have one.",
      },
    }),
  ),
} as const;

export const revisionAtSchema = {
  tags: ["keys"],
  summary: "Find the revision that was current at a given time.",
  description:
    "A time before the dated history fails with `compacted`, which names the earliest one.",
  querystring: bodyOf(["time_ms"], {
    time_ms: {
      type: "string",
      description: "In ms since the epoch.",
      "x-range": [0, Number.MAX_SAFE_INTEGER],
      examples: ["1798726800000"],
    },
    from: {
      type: "string",
      description:
        "Finds instead the first revision from this one on that was made after `time_ms`.",
    },
    timeout_ms: timeoutMsSchema,
  }),
  response: answerOrProblem(
    "The last revision that was made by then.",
    answerOf({
      revision: { type: "integer" },
      time_ms: { type: "integer", description: "When it was made, in ms since the epoch." },
    }),
  ),
} as const;
