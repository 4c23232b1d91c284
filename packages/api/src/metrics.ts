/** Schemas of the routes that return metrics. */
import { answerOf } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

const logId = {
  type: ["object", "null"],
  properties: { term: { type: "integer" }, index: { type: "integer" } },
} as const;

const membership = answerOf({
  learners: { type: "array", items: { type: "integer" } },
  configs: { type: "array", items: { type: "array", items: { type: "integer" } } },
  all_members: { type: "array", items: { type: "integer" } },
});

/** The metrics of `raft-key-value`. */
export const raftKeyValueMetricsSchema = {
  type: "object",
  required: ["id", "state", "current_term", "last_log_index", "membership_config"],
  properties: {
    running_state: { type: "object", additionalProperties: true },
    id: { type: "integer" },
    state: { type: "string" },
    current_term: { type: "integer" },
    last_log_index: { type: "integer" },
    last_applied: logId,
    current_leader: { type: ["integer", "null"] },
    membership_config: answerOf({ log_id: logId, membership }),
    snapshot: logId,
    leader_metrics: { type: ["object", "null"], additionalProperties: true },
  },
} as const;

/** The metrics of `raft-cluster`. */
export const raftClusterMetricsSchema = {
  type: "object",
  required: ["node_id", "current_term", "last_log_index", "state", "membership"],
  properties: {
    node_id: { type: "integer" },
    current_leader: { type: ["integer", "null"] },
    current_term: { type: "integer" },
    last_applied: logId,
    last_log_index: { type: "integer" },
    state: { type: "string" },
    membership,
  },
} as const;

export type RaftKeyValueMetrics = FromSchema<typeof raftKeyValueMetricsSchema>;
export type RaftClusterMetrics = FromSchema<typeof raftClusterMetricsSchema>;

const rootMetrics = {
  type: "object",
  required: ["Ok", "node_id", "membership", ...raftKeyValueMetricsSchema.required],
  properties: {
    ...raftClusterMetricsSchema.properties,
    ...raftKeyValueMetricsSchema.properties,
    Ok: raftKeyValueMetricsSchema,
  },
} as const;

export type MetricsBody = FromSchema<typeof rootMetrics>;

const texts = {
  "text/plain": { schema: { type: "string" } },
  "application/openmetrics-text": { schema: { type: "string" } },
} as const;

export const metricsSchema = {
  tags: ["metrics"],
  summary: "Get metrics as JSON, Prometheus text or OpenMetrics, depending on Accept.",
  response: {
    200: {
      description: "Metrics",
      content: {
        "application/json": { schema: rootMetrics },
        ...texts,
      },
    },
    ...problemResponses,
  },
} as const;

export const chosenMetricsSchema = {
  ...metricsSchema,
  querystring: {
    type: "object",
    properties: {
      format: {
        type: "string",
        enum: ["json", "prometheus"],
        description: "By default, the Accept header decides.",
      },
    },
  },
} as const;

export const prometheusSchema = {
  tags: ["metrics"],
  summary: "Get metrics as Prometheus text or OpenMetrics, depending on Accept.",
  response: {
    200: {
      description: "Exposition format 0.0.4, or OpenMetrics 1.0",
      content: texts,
    },
    ...problemResponses,
  },
} as const;
