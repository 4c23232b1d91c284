/** Schemas of the routes that change the cluster. */
import { answerOf, bodyOf } from "./body.ts";
import { forceSchema, labelSchema, labelsSchema, policyProperties } from "./cluster.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

function answerSchema<const Answer>(summary: string, answer: Answer) {
  return { tags: ["admin"], summary, response: { 200: answer, ...problemResponses } } as const;
}

function adminSchema<const Answer, const Body>(summary: string, answer: Answer, body: Body) {
  return { ...answerSchema(summary, answer), body } as const;
}

const done = answerOf({ success: { type: "boolean" } });

const changed = {
  description: "A committed membership change.",
  ...answerOf({
    success: { type: "boolean" },
    index: { type: "integer", description: "Index in the Raft log." },
    term: { type: "integer" },
    voters: {
      type: "array",
      items: { type: "integer" },
      description: "Ids of the voters after the change.",
    },
    learners: { type: "array", items: { type: "integer" } },
  }),
} as const;

/** The answer to a membership change. */
export type ChangedBody = FromSchema<typeof changed>;

const expectedConfigurationIndex = {
  type: "integer",
  minimum: 0,
  description: "Refuse the change unless the current configuration has this log index.",
} as const;

export const initSchema = {
  ...answerSchema(
    "Create a cluster with this node as its only voter. No body, or {}. Refused while another cluster is visible, or while most of the nodes known to this one are silent.",
    done,
  ),
  querystring: {
    type: "object",
    properties: {
      force: {
        type: "string",
        enum: ["true", "false"],
        description: "true: create the cluster regardless of other nodes. Default false.",
      },
    },
  },
} as const;

export const addLearnerSchema = adminSchema(
  "Add a node that receives the log but does not vote.",
  changed,
  bodyOf(["node_id"], {
    node_id: labelSchema,
    rpc_addr: {
      type: "string",
      description: "host:port for Raft; takes precedence over api_addr.",
      examples: ["127.0.0.1:10002"],
    },
    api_addr: {
      type: "string",
      description: "host:port, if one port serves both HTTP and Raft.",
      examples: ["127.0.0.1:10002"],
    },
    wait: {
      type: "boolean",
      description: "Respond only once the node has caught up. Default true.",
    },
  }),
);

export const changeMembershipSchema = adminSchema(
  "Replace the set of voters with any other set, by joint consensus.",
  changed,
  bodyOf(["members"], {
    members: {
      ...labelsSchema,
      description: "Ids of the voters after the change.",
      examples: [[1]],
    },
    retain_dropped: {
      type: "boolean",
      description: "Keep removed voters as learners. Default false.",
    },
    expected_configuration_index: expectedConfigurationIndex,
    force: forceSchema,
  }),
);

export const promoteSchema = adminSchema(
  "Promote a learner to a voter, regardless of the number of voters.",
  changed,
  bodyOf(["node_id"], { node_id: labelSchema, force: forceSchema }),
);

export const demoteSchema = adminSchema(
  "Demote a voter to a learner, until it is promoted or readmitted.",
  changed,
  bodyOf(["node_id"], { node_id: labelSchema, force: forceSchema }),
);

export const removeMemberSchema = adminSchema(
  "Remove a member. It can't rejoin until its node id is readmitted.",
  changed,
  bodyOf(["node_id"], {
    node_id: labelSchema,
    expected_configuration_index: expectedConfigurationIndex,
    force: forceSchema,
  }),
);

export const membershipPolicySchema = adminSchema(
  "Change the policy for automatic membership. Omitted fields keep their values.",
  answerOf({ success: { type: "boolean" }, ...policyProperties }),
  bodyOf([], {
    automatic: policyProperties.automatic,
    hand_over: {
      type: "boolean",
      description:
        "Whether a leader that limps hands over. Needs state level 12; `GET /api/cluster` shows it.",
    },
    readmit: { ...labelsSchema, description: "Ids that autopilot may change again." },
  }),
);

export const transferLeadershipSchema = adminSchema(
  "Transfer leadership to a voter. Without node_id, the leader chooses one.",
  done,
  bodyOf([], { node_id: labelSchema }),
);

export const compactSchema = answerSchema(
  "Compact this node's Raft log now. The body is empty or {}.",
  answerOf({
    success: { type: "boolean" },
    index: {
      type: "integer",
      description: "Entries up to this index have been removed from the log.",
    },
  }),
);

/** The request bodies of these routes, by the last segment of the path. */
export interface AdminBodies {
  readonly "add-learner": FromSchema<typeof addLearnerSchema.body>;
  readonly "change-membership": FromSchema<typeof changeMembershipSchema.body>;
  readonly "membership-policy": FromSchema<typeof membershipPolicySchema.body>;
  readonly demote?: FromSchema<typeof demoteSchema.body>;
  readonly promote: FromSchema<typeof promoteSchema.body>;
  readonly "remove-member": FromSchema<typeof removeMemberSchema.body>;
  readonly "transfer-leadership": FromSchema<typeof transferLeadershipSchema.body>;
}
