import { answerOf, optionalInteger } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

export const health = answerOf({
  status: { type: "string", enum: ["ok", "waiting", "poisoned", "stopping", "gossip-only"] },
  node_id: optionalInteger,
  is_leader: { type: "boolean" },
  current_leader: optionalInteger,
  current_term: { type: "integer" },
  state: {
    type: "string",
    enum: ["Leader", "Follower", "Candidate", "Learner", "Shutdown", "GossipOnly"],
  },
});

export type HealthBody = FromSchema<typeof health>;

const live = answerOf({ status: { type: "string", enum: ["ok", "poisoned"] } });

const ready = {
  description: "Whether the node can serve every request.",
  ...answerOf({
    ready: { type: "boolean" },
    reasons: {
      type: "array",
      items: { type: "string" },
      description: "Why the node is not ready, and warnings that do not affect readiness.",
    },
  }),
} as const;

export const healthSchema = {
  tags: ["health"],
  summary: "Get a summary of the node's state. 503 after a fatal error or while stopping.",
  response: { 200: health, 503: health, "4xx": problemResponses["4xx"] },
} as const;

export const livezSchema = {
  tags: ["health"],
  summary: "Liveness check. 503 if the node needs a restart.",
  response: { 200: live, 503: live, "4xx": problemResponses["4xx"] },
} as const;

export const readyzSchema = {
  tags: ["health"],
  summary:
    "Readiness check. 503 with reasons while the node cannot serve every request or lags behind.",
  querystring: {
    type: "object",
    properties: {
      strict: {
        type: "string",
        enum: ["", "true", "false"],
        description:
          "Also 503 on an agent that has neither a member nor a copy of the registry, or whose token the members refuse. Needs no value.",
      },
    },
  },
  response: { 200: ready, 503: ready, "4xx": problemResponses["4xx"] },
} as const;

const leader = answerOf({ is_leader: { type: "boolean" } });

export const leaderSchema = {
  tags: ["health"],
  summary:
    "Leader check for load balancers. 200 on the confirmed leader; otherwise 503 within a second.",
  response: { 200: leader, 503: leader, "4xx": problemResponses["4xx"] },
} as const;
