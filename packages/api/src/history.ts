/** Schemas of the routes that compact the history of the keys and say how much of it is kept. */
import { answerOf, bodyOf, withOptional } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { timeoutMsSchema, writeQuery } from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

const policy = {
  revisions_max: {
    type: "integer",
    minimum: 0,
    description: "Number of revisions to keep. 0: no limit. Default 1,000,000.",
  },
  age_max_ms: {
    type: "integer",
    minimum: 0,
    description:
      "How long revisions are kept, in milliseconds. 0: no limit. Default one hour, or no limit if a member serves etcd's API.",
  },
  bytes_max: {
    type: "integer",
    minimum: 0,
    description: "Size of the history, in bytes. 0: no limit. Default 1 GiB.",
  },
} as const;

const history = {
  description: "The policy, and what there is now.",
  ...withOptional(
    {
      fallback: {
        type: "boolean",
        description:
          "Present and true while the default limits the age to an hour, because the history is larger than the free disk space of a majority.",
      },
    },
    {
      ...policy,
      revision: { type: "integer", description: "Latest revision." },
      oldest_revision: { type: "integer", description: "Oldest revision that can be read." },
      history_revisions: { type: "integer", description: "Number of revisions that are stored." },
      history_bytes: { type: "integer", description: "Size of the stored history, in bytes." },
    },
  ),
} as const;

export type HistoryBody = FromSchema<typeof history>;

export const retentionSchema = {
  tags: ["keys"],
  summary: "Get the history's retention limits and current size.",
  querystring: bodyOf([], { timeout_ms: timeoutMsSchema }),
  response: { 200: history, ...problemResponses },
} as const;

export const setRetentionSchema = {
  tags: ["keys"],
  summary: "Change how much history is kept. Omitted fields keep their values.",
  description:
    "The leader compacts what exceeds any of the limits, but never what was the latest revision within the last five minutes. The first change also stores the defaults of the omitted fields, and the limits then hold however small the disks are.",
  querystring: writeQuery,
  body: bodyOf([], policy),
  response: { 200: history, ...problemResponses },
} as const;

export const compactHistorySchema = {
  tags: ["keys"],
  summary: "Compact the history: discard all revisions before the given revision.",
  description: "The space is freed in small steps afterwards.",
  querystring: writeQuery,
  body: bodyOf(["revision"], {
    revision: { type: "integer", minimum: 1, description: "The oldest revision to keep." },
  }),
  response: answerOrProblem(
    "The compaction is in force.",
    answerOf({
      revision: { type: "integer", description: "Latest revision." },
      oldest_revision: { type: "integer", description: "Oldest revision that can be read." },
    }),
  ),
} as const;
