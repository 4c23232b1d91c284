/** Schemas of the routes that show the state of the cluster. */
import { answerOf, optionalInteger, optionalString, withOptional } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { gossipStateProperties } from "./gossip-state.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

export const labelSchema = {
  type: "integer",
  minimum: 1,
  description: "The number given as --id.",
} as const;
export const labelsSchema = { type: "array", items: labelSchema } as const;

const FORCE =
  "Make the change even if too few voters are reachable to commit anything afterwards. Default false.";
export const forceSchema = { type: "boolean", description: FORCE } as const;
/** `force` as a query parameter, for routes whose body has no place for it. */
export const forceQuerySchema = {
  type: "object",
  additionalProperties: false,
  properties: { force: { type: "string", enum: ["true", "false"], description: FORCE } },
} as const;

export const idSchema = { type: "integer", description: "The number given as --id." } as const;
const apiAddress = { type: "string", description: "host:port of its HTTP API." } as const;
const rpcAddress = { type: "string", description: "host:port for Raft." } as const;

const leader = {
  ...answerOf({ id: idSchema, api_addr: apiAddress, rpc_addr: rpcAddress }),
  type: ["object", "null"],
  description: "The current leader; null if none is known.",
} as const;

const gossip = {
  ...answerOf({
    live: { type: "boolean" },
    left: { type: "boolean", description: "The node announced that it is leaving." },
  }),
  type: ["object", "null"],
  description: "Its state according to gossip; null if gossip does not know it.",
} as const;

const memberFields = {
  id: idSchema,
  key: { type: "string", description: "Identity of its data directory." },
  api_addr: apiAddress,
  rpc_addr: rpcAddress,
  role: { type: "string", enum: ["voter", "learner"] },
  is_self: { type: "boolean" },
  is_leader: { type: "boolean" },
  known_state_level: {
    ...optionalInteger,
    description: "Newest state level that its build supports, as last reported.",
  },
  gossip,
} as const;

const member = {
  description: "A member, as seen by one node.",
  ...withOptional(
    {
      zone: { type: "string", description: "Its --zone." },
      is_standby: { type: "boolean", description: "True if it never votes; otherwise absent." },
    },
    {
      ...memberFields,
      progress: {
        ...optionalString,
        description: "Replication state: probe, replicate or snapshot. Known only to the leader.",
      },
      match_index: {
        ...optionalInteger,
        description: "Last log index that the member is known to have. Known only to the leader.",
      },
      last_contact_ms: {
        ...optionalInteger,
        description: "Time since Raft last heard from it, in ms. Known only to the leader.",
      },
    },
  ),
} as const;

export const policyProperties = {
  automatic: {
    type: "boolean",
    description:
      "Whether to admit nodes that find the cluster through gossip, and to replace voters that have long been dead.",
  },
  paused: { ...labelsSchema, description: "Ids that autopilot does not change." },
} as const;

const decision = answerOf({
  time: { type: "string", description: "ISO 8601, according to this node's clock." },
  decision: { type: "string" },
  reason: { type: "string" },
});

const nomineeFields = { id: idSchema, key: { type: "string" }, rpc_addr: rpcAddress } as const;

const nominees = {
  type: "array",
  description: "Nodes found through gossip that are not members. Known only to the leader.",
} as const;

const node = answerOf({
  id: idSchema,
  key: { type: "string", description: "Identity of its data directory." },
  api_addr: apiAddress,
  rpc_addr: rpcAddress,
  version: { type: "string" },
  storage: { type: "string", enum: ["rocksdb", "lmdb", "memory"] },
  state: { type: "string", enum: ["waiting", "running", "poisoned", "stopping"] },
  role: { type: "string", enum: ["follower", "pre-candidate", "candidate", "leader", "learner"] },
});

const statusFields = {
  cluster_id: { ...optionalString, description: "Null until the node belongs to a cluster." },
  node: { description: "The node that sent this response.", ...node },
  term: { type: "integer" },
  leader,
  joint: { type: "boolean", description: "A membership change is in progress." },
  configuration_index: { type: "integer" },
  state_level: {
    type: "integer",
    description:
      "Version of the rules for applying commands; increases once every member supports the next one.",
  },
  policy: answerOf(policyProperties),
  decisions: {
    type: "array",
    description:
      "What autopilot decided while this node was the leader: at most 32 decisions, newest last.",
    items: decision,
  },
} as const;

/**
 * The status without the fields that change with every write or as time passes. An event is sent
 * only when one of these fields changes.
 */
export const stableStatus = answerOf({
  ...statusFields,
  members: { type: "array", items: answerOf(memberFields) },
  nominees: { ...nominees, items: answerOf(nomineeFields) },
});

const status = {
  description: "The cluster, as seen by one node.",
  ...answerOf({
    ...statusFields,
    members: { type: "array", items: member },
    nominees: {
      ...nominees,
      items: answerOf({ ...nomineeFields, waits_for: { type: "string" } }),
    },
    commit_index: { type: "integer" },
    applied_index: { type: "integer" },
    last_log_index: { type: "integer" },
    compacted_index: { type: "integer" },
    revision: {
      type: "integer",
      description: "Revision of the whole store; increases by one with each write.",
    },
    hand_over: {
      type: "boolean",
      description: "The policy: whether a leader that limps hands over.",
    },
  }),
} as const;

/** The cluster as one node sees it. */
export type ClusterBody = FromSchema<typeof status>;
export type MemberBody = FromSchema<typeof member>;

export const clusterSchema = {
  tags: ["cluster"],
  summary: "Status and members of the cluster, as seen by this node.",
  response: { 200: status, ...problemResponses },
} as const;

const sentences = { type: "array", items: { type: "string" } } as const;

export const explainSchema = {
  tags: ["cluster"],
  summary: "Explain the cluster's status in plain sentences, from the leader if there is one.",
  response: answerOrProblem(
    "Sentences that explain the state of the cluster.",
    answerOf({
      leader: { ...sentences, description: "Which node leads, or why none does." },
      voters: { ...sentences, description: "Why each non-voter does not vote." },
      departure: { ...sentences, description: "What would happen if this node left now." },
      upgrade: {
        ...sentences,
        description: "The cluster's state level, and which nodes hold it back.",
      },
    }),
  ),
} as const;

const raftSummary = {
  cluster_id: optionalString,
  node_id: optionalInteger,
  leader: optionalInteger,
  members: { type: "array", items: member },
} as const;

const summary = {
  type: "object",
  required: ["cluster_id", "links"],
  properties: {
    ...gossipStateProperties,
    raft: { type: "object", properties: raftSummary },
    ...raftSummary,
    links: { type: "object", additionalProperties: { type: "string" } },
  },
} as const;

export type SummaryBody = FromSchema<typeof summary>;

export const rootSchema = {
  tags: ["cluster"],
  summary: "The gossip state of the cluster. Browsers are redirected to Swagger UI.",
  description:
    "With gossip: Chitchat's JSON, plus the Raft cluster under `raft`. Without gossip: only the Raft cluster.",
  response: {
    200: summary,
    302: { type: "null", description: "Redirect to Swagger UI." },
    ...problemResponses,
  },
} as const;
