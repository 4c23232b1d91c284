import { ERROR_REASONS } from "@caucus/base";
import type { FromSchema } from "./from-schema.ts";

export const PROBLEM_TYPE = "application/problem+json";

export const outcomeSchema = {
  type: "string",
  enum: ["not_applied", "unknown"],
  description: "Only for failed writes: whether the write may have taken effect.",
} as const;

const problem = {
  type: "object",
  required: ["type", "title", "status", "detail", "code"],
  properties: {
    type: { type: "string" },
    title: { type: "string" },
    status: { type: "integer" },
    detail: { type: "string", description: "What is wrong and what is allowed." },
    code: { type: "string" },
    reason: {
      type: "string",
      enum: Object.keys(ERROR_REASONS) as (keyof typeof ERROR_REASONS)[],
      description:
        "Present only if the code has several causes; the schema ErrorReason explains each.",
    },
    outcome: outcomeSchema,
    leader: { type: "integer", description: "Id of the leader, if known." },
    oldest_revision: {
      type: "integer",
      description: "With code `compacted`: the oldest revision that can still be read.",
    },
  },
} as const;

/**
 * A problem as in RFC 9457, plus our code and what a client needs to decide whether to try again.
 */
export type ProblemBody = FromSchema<typeof problem>;

/** The error responses of every route. */
export const problemResponses = {
  "4xx": { description: "Bad input", content: { [PROBLEM_TYPE]: { schema: problem } } },
  "5xx": { description: "Failure", content: { [PROBLEM_TYPE]: { schema: problem } } },
} as const;

/** The responses of a route that answers with status 200, or with a problem. */
export function answerOrProblem<const Description extends string, const Answer extends object>(
  description: Description,
  answer: Answer,
): { readonly 200: { readonly description: Description } & Answer } & typeof problemResponses {
  return { 200: { description, ...answer }, ...problemResponses };
}
