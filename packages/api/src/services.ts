/**
 * Schemas of the routes of the service registry. Whatever follows `/api/services/` is the name of a
 * service, so all else is under `/api/registry/`.
 */
import { answerOf, bodyOf } from "./body.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";
import {
  cutOff,
  eventAnswer,
  foundServiceAnswer,
  givenInstance,
  index,
  instanceAnswer,
  listOf,
  maintenance,
  more,
  nodeAnswer,
  serviceAnswer,
  serviceFields,
  status,
  text,
} from "./services-parts.ts";

export const SERVICE_PAGE_MAX = 1_000;
export const SERVICES_NAMED_MAX = 100;

const tags = ["services"] as const;
const string = { type: "string" } as const;
const name = { ...text("Of the service; its case does not matter."), examples: ["web"] } as const;
const id = { ...text("Of the instance, on its node."), examples: ["web-1"] } as const;
const paramsOf = <const Properties extends object>(properties: Properties) => answerOf(properties);
const ofInstance = paramsOf({ name, id });
const ofNode = paramsOf({ node: text("The name of the node.") });
const onNode = bodyOf([], { node: text("The node that has the instance; default: this one.") });
const several = (description: string) =>
  ({ type: ["string", "array"], items: string, description }) as const;
const answer = <const Properties extends object>(description: string, properties: Properties) =>
  ({ 200: { description, ...answerOf(properties) }, ...problemResponses }) as const;

const consistency = {
  type: "string",
  enum: ["local", "linearizable"],
  description: "Default local: the node's own copy. Otherwise it catches up with the leader first.",
} as const;
const limit = {
  ...text(`1 to ${SERVICE_PAGE_MAX}, which is the default. A page also ends at 1 MiB.`),
  "x-range": [1, SERVICE_PAGE_MAX],
} as const;
const waiting = {
  index: {
    ...text("That of the last answer. With `wait`, the answer comes once there is a higher one."),
    "x-range": [0, Number.MAX_SAFE_INTEGER],
  },
  wait: text("How long to wait at most, from 1ms to 60s. The answer may also come sooner."),
} as const;
const tag = several("Only instances with this tag. Repeat it to ask for all of several.");
const service = several(`Repeat it for up to ${SERVICES_NAMED_MAX} services. Default: all.`);
const available = {
  type: "string",
  enum: ["true", "false"],
  description:
    "Only instances that should get traffic: none that is critical, nor, while the node is cut off, those that gossip says have failed.",
} as const;
const hidden = {
  type: "string",
  enum: ["true", "false"],
  description:
    "List instead the instances that are hidden, because their node has been down for long.",
} as const;
const compact = {
  type: "string",
  enum: ["true", "false"],
  description: "Leave out the checks of instances.",
} as const;

const done = answer("It is committed, and this node shows it.", {
  index: { type: "integer", description: "An index of the registry that includes the change." },
});
const reason = bodyOf([], { reason: text("For people; at most 1,024 bytes.") });

export const listServicesSchema = {
  tags,
  summary: "List the services that the caller may discover, sorted by name.",
  description:
    "The API of the nodes is not listed, neither as `caucus` nor as the default `api_gateway`.",
  querystring: bodyOf([], {
    prefix: text("Only names that begin with this."),
    search: text(
      "Only services with this text in the name, or in the id, node, ADDRESS:PORT or a tag of an instance. Case does not matter, in any script.",
    ),
    hidden: { ...hidden, description: "Also list the services whose instances are all hidden." },
    after: text("Only names after this one."),
    limit,
    consistency,
    ...waiting,
  }),
  response: answer("One page.", {
    services: listOf(foundServiceAnswer),
    more,
    index,
    cut_off: cutOff,
  }),
} as const;

const instancePage = answerOf({
  ...serviceFields.properties,
  instances: listOf(instanceAnswer),
  more,
  cut_off: cutOff,
});

export const showServiceSchema = {
  tags,
  summary: "List a service's instances, sorted by node and id.",
  description: "A service that nobody has registered has none.",
  params: paramsOf({ name }),
  querystring: bodyOf([], {
    available,
    hidden,
    tag,
    compact,
    after: text("Only instances after this one, written as NODE/ID."),
    limit,
    consistency,
    ...waiting,
  }),
  response: answerOrProblem("One page. The counts and tags are those of the whole service.", {
    ...instancePage,
    properties: { ...instancePage.properties, hidden: serviceAnswer.properties.hidden },
  }),
} as const;

export const registerSchema = {
  tags,
  summary: "Register or replace a service instance. The instance's node runs its health checks.",
  description: "A check that has not changed keeps its status.",
  params: ofInstance,
  querystring: onNode,
  body: givenInstance,
  response: answer("It is committed, and this node shows it.", {
    service: string,
    id: string,
    node: string,
    address: text("Its own, or else that of its node."),
    ...done[200].properties,
  }),
} as const;

export const deregisterSchema = {
  tags,
  summary: "Deregister a service instance, even if its node is down.",
  params: ofInstance,
  querystring: bodyOf([], { ...onNode.properties, reason: text("For the history.") }),
  response: done,
} as const;

export const heartbeatSchema = {
  tags,
  summary: "Renew a TTL check. Send this to the instance's own node; no quorum is needed.",
  params: ofInstance,
  querystring: bodyOf([], { node: text("Refuse with 404 unless this is the node's name.") }),
  body: bodyOf([], {
    status: { ...status, description: "Default passing." },
    output: text("For people. The first 1,024 bytes are kept."),
    check: text("Its id or name, if the instance has several TTL checks."),
  }),
  response: answer("The time to live has begun anew.", { maintenance, cut_off: cutOff }),
} as const;

export const beginMaintenanceSchema = {
  tags,
  summary: "Put a service instance into maintenance mode, which makes it critical.",
  params: ofInstance,
  querystring: onNode,
  body: reason,
  response: done,
} as const;

export const endMaintenanceSchema = {
  tags,
  summary: "End a service instance's maintenance mode.",
  params: ofInstance,
  querystring: onNode,
  response: done,
} as const;

export const ownNodeSchema = {
  tags,
  summary: "Get this node's name in the service registry.",
  querystring: bodyOf([], {}),
  response: answer("This node.", { name: string, cut_off: cutOff }),
} as const;

export const listNodesSchema = {
  tags,
  summary: "List the registry's nodes, sorted by name.",
  description:
    "Whoever may not discover all services sees only the nodes and instances of the services that they may discover.",
  querystring: bodyOf([], { after: text("Only names after this one."), limit, consistency }),
  response: answer("One page.", { nodes: listOf(nodeAnswer), more, cut_off: cutOff }),
} as const;

export const showNodeSchema = {
  tags,
  summary: "Get a node and its service instances, sorted by id.",
  params: ofNode,
  querystring: bodyOf([], {
    compact,
    hidden,
    after: text("Only ids after this one."),
    limit,
    consistency,
  }),
  response: answer("One page.", {
    node: nodeAnswer,
    instances: listOf(instanceAnswer),
    more,
    cut_off: cutOff,
  }),
} as const;

export const removeNodeSchema = {
  tags,
  summary: "Remove a node and its service instances. Requires permission to register all services.",
  description: "Another node that still runs comes back, with its instances and checks.",
  params: ofNode,
  querystring: bodyOf([], { reason: text("For the history.") }),
  response: done,
} as const;

export const beginNodeMaintenanceSchema = {
  tags,
  summary: "Put a node into maintenance mode. Requires permission to register all services.",
  params: ofNode,
  querystring: bodyOf([], {}),
  body: reason,
  response: done,
} as const;

export const endNodeMaintenanceSchema = {
  tags,
  summary: "End a node's maintenance mode.",
  params: ofNode,
  querystring: bodyOf([], {}),
  response: done,
} as const;

export const serviceHistorySchema = {
  tags,
  summary: "List when and why service instances and nodes joined, failed or left, newest first.",
  description: "The latest 10,000 events are kept. An agent passes this on to a member.",
  querystring: bodyOf([], {
    service: text("Only events of its instances, and of their nodes."),
    node: text("Only events on this node."),
    before: text("Only events with a lower index."),
    limit: {
      ...limit,
      ...text(`1 to ${SERVICE_PAGE_MAX}; default 100. A page also ends at 1 MiB.`),
    },
    consistency,
  }),
  response: answer("One page.", { events: listOf(eventAnswer), more }),
} as const;

const watchedService = answerOf({ ...serviceFields.properties, more });

export const serviceMessageSchema = {
  ...watchedService,
  properties: {
    ...watchedService.properties,
    hidden: serviceAnswer.properties.hidden,
    instances: { ...listOf(instanceAnswer), description: "Only if they were asked for." },
  },
} as const;

export const watchServicesSchema = {
  tags,
  summary: "Watch several or all services, as Server-Sent Events.",
  description: `Each message without a name is the present state of one service; one without instances is gone. A slow
client gets fewer messages, and always the latest state. If \`more\` is true, the next message has further
instances of the same state. Messages with a name:

- \`reset\`: all services follow. Those that have not come by the next \`mark\` are gone. Every stream begins with it.
- \`mark\`: the client is up to date; \`cut_off\` says whether the node is. One comes at least every ten quiet seconds.
- \`unavailable\`: this node can't serve the watch now. The stream ends; try again, or use another node.
- \`error\`: the credential or the right has ended, and so does the stream. The data is a problem, as in an answer.`,
  querystring: bodyOf([], {
    service,
    instances: {
      type: "string",
      enum: ["none", "all", "available"],
      description: "Which instances the messages have; default none.",
    },
    compact,
  }),
  response: {
    200: {
      description: "The stream. The data of messages without a name has this form.",
      content: { "text/event-stream": { schema: serviceMessageSchema } },
    },
    ...problemResponses,
  },
} as const;

export const prometheusTargetsSchema = {
  tags,
  summary: "List the service instances that have a port, for Prometheus's http_sd_configs.",
  description:
    "The labels begin with `__meta_caucus_`: service, id, node, status, tags (as `,a,b,`), meta_KEY and node_meta_KEY. The members are listed only for `service=caucus`.",
  querystring: bodyOf([], { service, tag, available }),
  response: answerOrProblem(
    "One group for each instance.",
    listOf(
      answerOf({
        targets: listOf(string),
        labels: { type: "object", additionalProperties: string },
      }),
    ),
  ),
} as const;
