import { answerOf, optionalInteger, optionalString } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

const memberFields = {
  description: "A node known through Raft, gossip or both.",
  ...answerOf({
    id: {
      type: "string",
      description: "The number given as --id, or else the node's name in gossip.",
    },
    node_id: { type: ["integer", "string"] },
    endpoint: { ...optionalString, description: "host:port of its HTTP API." },
    rpc_addr: optionalString,
    role: {
      type: ["string", "null"],
      enum: ["voter", "learner", null],
      description: "Null if the node is not a member of the Raft cluster.",
    },
    is_self: { type: "boolean" },
    is_leader: { type: "boolean" },
    state: {
      type: "string",
      enum: ["live", "dead", "left", "unknown"],
      description:
        "State according to gossip; unknown if the member does not gossip or has not been heard from yet.",
    },
    live: { type: ["boolean", "null"] },
    service: { ...optionalString, description: "Type of its service." },
    host: { ...optionalString, description: "Address of its service." },
    shard: { ...optionalInteger, description: "0 for a service without shards." },
    gossip_node_id: optionalString,
    gossip_addr: optionalString,
    version: optionalString,
    security_mode: {
      type: ["string", "null"],
      enum: ["mixed", "required", null],
      description: "Null if gossip shows no secret for the node.",
    },
    secret_ids: {
      type: ["array", "null"],
      items: { type: "string" },
      description: "The ids of its secrets, the one in use first.",
    },
  }),
} as const;

const member = {
  ...memberFields,
  properties: {
    ...memberFields.properties,
    registry_name: {
      ...optionalString,
      description: "Its name in the service registry.",
    },
    is_removed: {
      type: "boolean",
      description:
        "True if it says in gossip that it was removed from the cluster; otherwise absent.",
    },
  },
} as const;

export type KnownMemberBody = FromSchema<typeof member>;

export const membersSchema = {
  tags: ["cluster"],
  summary: "List all live and dead nodes known through Raft or gossip.",
  response: {
    200: answerOf({
      success: { type: "boolean" },
      members: { type: "object", additionalProperties: member },
    }),
    ...problemResponses,
  },
} as const;
