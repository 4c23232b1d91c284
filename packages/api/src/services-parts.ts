/** What the routes of the service registry take and show. */
import { answerOf, bodyOf, optionalString, withOptional } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";

export const text = (description: string) => ({ type: "string", description }) as const;
export const integer = (description: string) => ({ type: "integer", description }) as const;
export const flag = (description: string) => ({ type: "boolean", description }) as const;
export const listOf = <const Item>(items: Item) => ({ type: "array", items }) as const;

const string = { type: "string" } as const;
const texts = { type: "object", additionalProperties: string } as const;

export const status = { type: "string", enum: ["passing", "warning", "critical"] } as const;
export const index = integer(
  "Rises with every change of this answer, and is the same on all nodes.",
);
export const cutOff = flag("Whether the node hears no leader, so that its copy may be old.");
export const more = flag("Whether another page follows.");
export const maintenance = {
  ...optionalString,
  description: "The reason while it is in maintenance; otherwise null.",
} as const;

const givenCheck = bodyOf([], {
  name: text("Default: its id, which is `service:ID`, or `service:ID:N` for one of several."),
  notes: string,
  ttl_ms: integer("Fails unless a heartbeat comes this often. Give this, http, tcp or grpc."),
  http: text("A URL. 2xx passes, 429 warns, and all else fails."),
  tcp: text("host:port, which must accept a connection."),
  grpc: text("host:port or host:port/service, for gRPC's health protocol."),
  interval_ms: integer("Between two probes; default 10,000."),
  timeout_ms: integer("Of one probe; default 10,000."),
  method: text("For http; default GET."),
  headers: { ...texts, description: "For http. No answer shows them." },
  body: text("For http. No answer shows it."),
  tls: flag("For tcp and grpc."),
  tls_skip_verify: flag("Accept any certificate."),
  tls_server_name: text("The name that the certificate must have; default: the host."),
  successes_to_pass: integer("Probes in a row; default 1."),
  failures_to_warn: integer("Probes in a row; default: it does not warn."),
  failures_to_fail: integer("Probes in a row; default 1."),
  remove_after_ms: integer("Remove the instance once this was critical so long; from 60,000."),
  status: { ...status, description: "Until its first result; default critical." },
});

export const givenInstance = bodyOf([], {
  address: text(
    "Usually a host name or IP address, but any text of up to 1,024 bytes; default: that of the node.",
  ),
  port: { ...integer("Default: none."), examples: [8080] },
  tags: listOf(string),
  meta: texts,
  weight: integer("Its share of the traffic, from 1 to 65,535; default 1."),
  warning_weight: integer("The same while a check warns, from 0; default 1."),
  checks: listOf(givenCheck),
});

export type GivenInstanceBody = FromSchema<typeof givenInstance>;

const since = integer(
  "When it got this status, in ms since 1970. Absent if that was below state level 16, and at a node of 0.10.",
);

export const checkAnswer = withOptional(
  { since_ms: since },
  {
    id: string,
    name: string,
    notes: string,
    type: { type: "string", enum: ["ttl", "http", "tcp", "grpc", "manual"] },
    target: text(
      "Of a URL, neither the credentials nor the query are shown. A script check has the type ttl, and the target `script`.",
    ),
    interval_ms: integer("Between two probes, or the time to live."),
    status,
    output: text("Of the result that last changed the status."),
    of_node: flag("Whether it is a check of the node, which counts for all its instances."),
  },
);

const instanceFields = answerOf({
  service: string,
  id: text("Unique on its node."),
  node: string,
  address: text("Its own, or else that of its node."),
  port: integer("0: none."),
  tags: listOf(string),
  meta: texts,
  status: { ...status, description: "The worst of its checks, its node and maintenance." },
  weight: integer("Its share of the traffic with this status; 0 if it is critical."),
  maintenance,
  node_maintenance: maintenance,
  node_down: { type: "boolean" },
  declared: flag("Whether the settings of its node name it."),
});

export const instanceAnswer = {
  ...instanceFields,
  properties: {
    ...instanceFields.properties,
    checks: { ...listOf(checkAnswer), description: "Absent from a compact answer." },
  },
} as const;

export const counts = {
  passing: integer("Instances with this status."),
  warning: { type: "integer" },
  critical: { type: "integer" },
} as const;

const hidden = integer(
  "Further instances, which are hidden because their node has been down for long. Absent if 0.",
);

export const serviceFields = answerOf({
  name: text("In lower case."),
  index,
  ...counts,
  tags: { ...listOf(string), description: "Those of its instances; at most 64." },
});

export const serviceAnswer = {
  ...serviceFields,
  properties: { ...serviceFields.properties, hidden },
} as const;

export const foundServiceAnswer = withOptional(
  {
    hidden,
    exact: flag(
      "With `search`: whether that is the whole of one of the texts in which it was sought.",
    ),
  },
  serviceFields.properties,
);

const nodeFields = answerOf({
  name: string,
  address: string,
  meta: texts,
  state: {
    type: "string",
    enum: ["up", "restarting", "down", "external"],
    description: "An external node runs no Caucus.",
  },
  maintenance,
  ...counts,
  checks: listOf(checkAnswer),
});

export const nodeAnswer = {
  ...nodeFields,
  properties: { ...nodeFields.properties, hidden },
} as const;

export const eventAnswer = answerOf({
  index: { type: "integer" },
  at_ms: integer("In ms since 1970; 0 if the cluster had no date yet."),
  type: {
    type: "string",
    enum: [
      ...["registered", "changed", "removed", "passing", "warning", "critical"],
      ...["maintenance", "up", "restarting", "down", "hidden"],
    ],
  },
  node: string,
  service: { ...optionalString, description: "Null if it concerns the node, like `id`." },
  id: optionalString,
  reason: text("For people. Of several checks, it names first one that causes the status."),
} as const);

export type CheckBody = FromSchema<typeof checkAnswer>;
export type InstanceBody = FromSchema<typeof instanceAnswer>;
export type ServiceBody = FromSchema<typeof serviceAnswer>;
export type RegistryNodeBody = FromSchema<typeof nodeAnswer>;
