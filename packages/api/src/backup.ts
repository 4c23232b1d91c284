import { answerOf, bodyOf } from "./body.ts";
import { timeoutMsSchema } from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

export const backupSchema = {
  tags: ["cluster"],
  summary: "Download a backup of all data at one revision.",
  description:
    "If the backup fails after it has begun, its last frame says why, and the connection is cut. Check a saved one with `caucus backup verify`.",
  querystring: bodyOf([], {
    consistency: {
      type: "string",
      enum: ["linearizable", "local"],
      description:
        "By default, it has every write that was acknowledged before the request. `local` asks no other node, and its manifest says how old it is.",
    },
    record: {
      type: "string",
      enum: ["true", "false"],
      description:
        "Whether it counts as the last download once it is sent, as all but local ones do by default. With `false`, confirm it when it is saved.",
    },
    timeout_ms: timeoutMsSchema,
  }),
  response: {
    200: {
      description: "The format is described in docs/wire/backup.md.",
      content: { "application/octet-stream": { schema: { type: "string" } } },
    },
    ...problemResponses,
  },
} as const;

const AGE_MS_MAX = 30 * 86_400_000;

export const confirmBackupSchema = {
  tags: ["cluster"],
  summary: "Confirm that a backup downloaded with `record=false` is saved.",
  body: bodyOf(["age_ms"], {
    age_ms: {
      type: "integer",
      minimum: 0,
      maximum: AGE_MS_MAX,
      description: "How long ago the client asked for the backup.",
    },
  }),
  response: answerOrProblem(
    "It counts as the last download.",
    answerOf({ downloaded_at_ms: { type: "integer", description: "In ms since the epoch." } }),
  ),
} as const;

export const backupStatusSchema = {
  tags: ["cluster"],
  summary: "Get the times of the last backups.",
  response: answerOrProblem(
    "The latest backups. Dates are in ms since the epoch; 0 means never.",
    answerOf({
      every_ms: {
        type: "integer",
        description: "Interval of scheduled backups; 0 if there never were any.",
      },
      succeeded_at_ms: { type: "integer", description: "When the last good one began." },
      node_id: { type: "integer", description: "The node that has its file." },
      file: { type: "string" },
      revision: { type: "integer" },
      bytes: { type: "integer" },
      verified_at_ms: { type: "integer", description: "When one was last read back intact." },
      downloaded_at_ms: {
        type: "integer",
        description: "When the last download began that was recorded or confirmed.",
      },
      failures: { type: "integer", description: "How often making or reading back has failed." },
      error: {
        type: "string",
        description: "The last failure; empty if a backup has succeeded since.",
      },
    }),
  ),
} as const;
