/** Schemas of the routes that open and close sessions, which make retried writes count once. */
import { answerOf, bodyOf } from "./body.ts";
import { timeoutMsSchema } from "./kv.ts";
import { answerOrProblem } from "./problem.ts";

const querystring = bodyOf([], { timeout_ms: timeoutMsSchema });

export const openSessionSchema = {
  tags: ["keys"],
  summary: "Open a session, which makes retried writes idempotent.",
  querystring,
  response: answerOrProblem(
    "The session is open.",
    answerOf({
      session: { type: "integer", description: "For `?session=` of the writes." },
      ttl_ms: {
        type: "integer",
        description: "The session ends after this time without a write.",
      },
      window: {
        type: "integer",
        description: "How far `sequence` may be ahead of `lowest_unanswered`, plus one.",
      },
    }),
  ),
} as const;

export const closeSessionSchema = {
  tags: ["keys"],
  summary: "Close an idempotency session. Its later writes are rejected.",
  params: {
    type: "object",
    required: ["session"],
    properties: { session: { type: "string", examples: ["1"] } },
  },
  querystring,
  response: answerOrProblem(
    "The session is closed.",
    answerOf({
      closed: { type: "boolean", description: "False if there was no such session." },
    }),
  ),
} as const;
