import { LOG_LEVELS } from "@caucus/base";
import { answerOf, bodyOf } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

const level = { type: "string", enum: LOG_LEVELS } as const;

const levels = {
  description: "What this node logs.",
  ...answerOf({
    level: { ...level, description: "The least severe level that is logged now." },
    configured: { ...level, description: "The level that the node started with." },
  }),
} as const;

export type LogLevelBody = FromSchema<typeof levels>;

export const logLevelSchema = {
  tags: ["cluster"],
  summary: "The log level of this node.",
  response: { 200: levels, ...problemResponses },
} as const;

export const setLogLevelSchema = {
  ...logLevelSchema,
  summary: "Change the log level of this node, until it restarts.",
  body: bodyOf(["level"], { level }),
} as const;
