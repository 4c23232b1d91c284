import { answerOf } from "./body.ts";
import { stableStatus } from "./cluster.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

const gossipNodes = {
  type: "array",
  items: answerOf({
    node_id: { type: "string", description: "The node's name in gossip." },
    gossip_addr: { type: "string", description: "host:port for gossip." },
  }),
} as const;

const state = answerOf({
  cluster: {
    ...stableStatus,
    type: ["object", "null"],
    description: "The cluster, as seen by this node; null on a node that only gossips.",
  },
  gossip: {
    ...answerOf({ live: gossipNodes, dead: gossipNodes }),
    type: ["object", "null"],
    description: "The nodes known through gossip; null on a node that does not gossip.",
  },
});

/** A message of `/api/cluster/events`. */
export const clusterEventSchema = {
  description: "The state of the cluster, sent at once and again whenever it changes.",
  ...answerOf({
    kind: { type: "string", enum: ["state"] },
    sequence: { type: "integer", description: "Increases by one with each change." },
    state,
  }),
} as const;

export type ClusterEventBody = FromSchema<typeof clusterEventSchema>;

export const eventsSchema = {
  tags: ["cluster"],
  summary: "Stream the cluster's status over a WebSocket.",
  description:
    "`cluster` is the response of GET /api/cluster without the fields that change with every write or as time " +
    "passes. A client that reads too slowly misses intermediate states, but never the latest. The server closes the " +
    "connection with 1001 when it stops, with 1008 if the client sends anything, and with 1013 if the client has " +
    "read nothing for 30 s or there are too many clients.",
  response: {
    101: {
      description: "The connection is now a WebSocket. Each message is a JSON text of this form.",
      content: { "application/json": { schema: clusterEventSchema } },
    },
    426: { ...problemResponses["4xx"], description: "The request is not a WebSocket handshake." },
    ...problemResponses,
  },
} as const;
