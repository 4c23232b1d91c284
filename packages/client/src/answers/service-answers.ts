/** Written by `npm run fix` from the schemas of @caucus/api: do not edit. */
import {
  boolean,
  listOf,
  number,
  objectOf,
  oneOf,
  optional,
  type Read,
  recordOf,
  text,
} from "./json.ts";

export interface ServiceCheck {
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  readonly type: "ttl" | "http" | "tcp" | "grpc" | "manual";
  /** Of a URL, neither the credentials nor the query are shown. A script check has the type ttl, and the target `script`. */
  readonly target: string;
  /** Between two probes, or the time to live. */
  readonly intervalMs: number;
  readonly status: "passing" | "warning" | "critical";
  /** Of the result that last changed the status. */
  readonly output: string;
  /** Whether it is a check of the node, which counts for all its instances. */
  readonly ofNode: boolean;
  /** When it got this status, in ms since 1970. Absent if that was below state level 16, and at a node of 0.10. */
  readonly sinceMs: number | undefined;
}
export const readServiceCheck: Read<ServiceCheck> = objectOf({
  id: ["id", text],
  name: ["name", text],
  notes: ["notes", text],
  type: ["type", oneOf("ttl", "http", "tcp", "grpc", "manual")],
  target: ["target", text],
  intervalMs: ["interval_ms", number],
  status: ["status", oneOf("passing", "warning", "critical")],
  output: ["output", text],
  ofNode: ["of_node", boolean],
  sinceMs: ["since_ms", optional(number)],
});

export interface ServiceInstance {
  readonly service: string;
  /** Unique on its node. */
  readonly id: string;
  readonly node: string;
  /** Its own, or else that of its node. */
  readonly address: string;
  /** 0: none. */
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  /** The worst of its checks, its node and maintenance. */
  readonly status: "passing" | "warning" | "critical";
  /** Its share of the traffic with this status; 0 if it is critical. */
  readonly weight: number;
  /** The reason while it is in maintenance; otherwise undefined. */
  readonly maintenance: string | undefined;
  /** The reason while it is in maintenance; otherwise undefined. */
  readonly nodeMaintenance: string | undefined;
  readonly nodeDown: boolean;
  /** Whether the settings of its node name it. */
  readonly declared: boolean;
  /** Absent from a compact answer. */
  readonly checks: readonly ServiceCheck[] | undefined;
}
export const readServiceInstance: Read<ServiceInstance> = objectOf({
  service: ["service", text],
  id: ["id", text],
  node: ["node", text],
  address: ["address", text],
  port: ["port", number],
  tags: ["tags", listOf(text)],
  meta: ["meta", recordOf(text)],
  status: ["status", oneOf("passing", "warning", "critical")],
  weight: ["weight", number],
  maintenance: ["maintenance", optional(text)],
  nodeMaintenance: ["node_maintenance", optional(text)],
  nodeDown: ["node_down", boolean],
  declared: ["declared", boolean],
  checks: ["checks", optional(listOf(readServiceCheck))],
});

export interface ServiceSummary {
  /** In lower case. */
  readonly name: string;
  /** Rises with every change of this answer, and is the same on all nodes. */
  readonly index: number;
  /** Instances with this status. */
  readonly passing: number;
  readonly warning: number;
  readonly critical: number;
  /** Those of its instances; at most 64. */
  readonly tags: readonly string[];
  /** Further instances, which are hidden because their node has been down for long. Absent if 0. */
  readonly hidden: number | undefined;
}
export const readServiceSummary: Read<ServiceSummary> = objectOf({
  name: ["name", text],
  index: ["index", number],
  passing: ["passing", number],
  warning: ["warning", number],
  critical: ["critical", number],
  tags: ["tags", listOf(text)],
  hidden: ["hidden", optional(number)],
});

export interface FoundService {
  /** In lower case. */
  readonly name: string;
  /** Rises with every change of this answer, and is the same on all nodes. */
  readonly index: number;
  /** Instances with this status. */
  readonly passing: number;
  readonly warning: number;
  readonly critical: number;
  /** Those of its instances; at most 64. */
  readonly tags: readonly string[];
  /** Further instances, which are hidden because their node has been down for long. Absent if 0. */
  readonly hidden: number | undefined;
  /** With `search`: whether that is the whole of one of the texts in which it was sought. */
  readonly exact: boolean | undefined;
}
export const readFoundService: Read<FoundService> = objectOf({
  name: ["name", text],
  index: ["index", number],
  passing: ["passing", number],
  warning: ["warning", number],
  critical: ["critical", number],
  tags: ["tags", listOf(text)],
  hidden: ["hidden", optional(number)],
  exact: ["exact", optional(boolean)],
});

/** One page. */
export interface ServicePage {
  readonly services: readonly FoundService[];
  /** Whether another page follows. */
  readonly more: boolean;
  /** Rises with every change of this answer, and is the same on all nodes. */
  readonly index: number;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
}
export const readServicePage: Read<ServicePage> = objectOf({
  services: ["services", listOf(readFoundService)],
  more: ["more", boolean],
  index: ["index", number],
  cutOff: ["cut_off", boolean],
});

/** One page. The counts and tags are those of the whole service. */
export interface InstancePage {
  /** In lower case. */
  readonly name: string;
  /** Rises with every change of this answer, and is the same on all nodes. */
  readonly index: number;
  /** Instances with this status. */
  readonly passing: number;
  readonly warning: number;
  readonly critical: number;
  /** Those of its instances; at most 64. */
  readonly tags: readonly string[];
  readonly instances: readonly ServiceInstance[];
  /** Whether another page follows. */
  readonly more: boolean;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
  /** Further instances, which are hidden because their node has been down for long. Absent if 0. */
  readonly hidden: number | undefined;
}
export const readInstancePage: Read<InstancePage> = objectOf({
  name: ["name", text],
  index: ["index", number],
  passing: ["passing", number],
  warning: ["warning", number],
  critical: ["critical", number],
  tags: ["tags", listOf(text)],
  instances: ["instances", listOf(readServiceInstance)],
  more: ["more", boolean],
  cutOff: ["cut_off", boolean],
  hidden: ["hidden", optional(number)],
});

export interface ServiceMessage {
  /** In lower case. */
  readonly name: string;
  /** Rises with every change of this answer, and is the same on all nodes. */
  readonly index: number;
  /** Instances with this status. */
  readonly passing: number;
  readonly warning: number;
  readonly critical: number;
  /** Those of its instances; at most 64. */
  readonly tags: readonly string[];
  /** Whether another page follows. */
  readonly more: boolean;
  /** Further instances, which are hidden because their node has been down for long. Absent if 0. */
  readonly hidden: number | undefined;
  /** Only if they were asked for. */
  readonly instances: readonly ServiceInstance[] | undefined;
}
export const readServiceMessage: Read<ServiceMessage> = objectOf({
  name: ["name", text],
  index: ["index", number],
  passing: ["passing", number],
  warning: ["warning", number],
  critical: ["critical", number],
  tags: ["tags", listOf(text)],
  more: ["more", boolean],
  hidden: ["hidden", optional(number)],
  instances: ["instances", optional(listOf(readServiceInstance))],
});

/** It is committed, and this node shows it. */
export interface RegistryReceipt {
  /** An index of the registry that includes the change. */
  readonly index: number;
}
export const readRegistryReceipt: Read<RegistryReceipt> = objectOf({
  index: ["index", number],
});

/** It is committed, and this node shows it. */
export interface InstanceReceipt {
  readonly service: string;
  readonly id: string;
  readonly node: string;
  /** Its own, or else that of its node. */
  readonly address: string;
  /** An index of the registry that includes the change. */
  readonly index: number;
}
export const readInstanceReceipt: Read<InstanceReceipt> = objectOf({
  service: ["service", text],
  id: ["id", text],
  node: ["node", text],
  address: ["address", text],
  index: ["index", number],
});

/** The time to live has begun anew. */
export interface HeartbeatReceipt {
  /** The reason while it is in maintenance; otherwise undefined. */
  readonly maintenance: string | undefined;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
}
export const readHeartbeatReceipt: Read<HeartbeatReceipt> = objectOf({
  maintenance: ["maintenance", optional(text)],
  cutOff: ["cut_off", boolean],
});

/** This node. */
export interface OwnNode {
  readonly name: string;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
}
export const readOwnNode: Read<OwnNode> = objectOf({
  name: ["name", text],
  cutOff: ["cut_off", boolean],
});

export interface ServiceNode {
  readonly name: string;
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
  /** An external node runs no Caucus. */
  readonly state: "up" | "restarting" | "down" | "external";
  /** The reason while it is in maintenance; otherwise undefined. */
  readonly maintenance: string | undefined;
  /** Instances with this status. */
  readonly passing: number;
  readonly warning: number;
  readonly critical: number;
  readonly checks: readonly ServiceCheck[];
  /** Further instances, which are hidden because their node has been down for long. Absent if 0. */
  readonly hidden: number | undefined;
}
export const readServiceNode: Read<ServiceNode> = objectOf({
  name: ["name", text],
  address: ["address", text],
  meta: ["meta", recordOf(text)],
  state: ["state", oneOf("up", "restarting", "down", "external")],
  maintenance: ["maintenance", optional(text)],
  passing: ["passing", number],
  warning: ["warning", number],
  critical: ["critical", number],
  checks: ["checks", listOf(readServiceCheck)],
  hidden: ["hidden", optional(number)],
});

/** One page. */
export interface NodePage {
  readonly nodes: readonly ServiceNode[];
  /** Whether another page follows. */
  readonly more: boolean;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
}
export const readNodePage: Read<NodePage> = objectOf({
  nodes: ["nodes", listOf(readServiceNode)],
  more: ["more", boolean],
  cutOff: ["cut_off", boolean],
});

/** One page. */
export interface NodeInstancePage {
  readonly node: ServiceNode;
  readonly instances: readonly ServiceInstance[];
  /** Whether another page follows. */
  readonly more: boolean;
  /** Whether the node hears no leader, so that its copy may be old. */
  readonly cutOff: boolean;
}
export const readNodeInstancePage: Read<NodeInstancePage> = objectOf({
  node: ["node", readServiceNode],
  instances: ["instances", listOf(readServiceInstance)],
  more: ["more", boolean],
  cutOff: ["cut_off", boolean],
});

export interface ServiceEvent {
  readonly index: number;
  /** In ms since 1970; 0 if the cluster had no date yet. */
  readonly atMs: number;
  readonly type:
    | "registered"
    | "changed"
    | "removed"
    | "passing"
    | "warning"
    | "critical"
    | "maintenance"
    | "up"
    | "restarting"
    | "down"
    | "hidden";
  readonly node: string;
  /** Undefined if it concerns the node, like `id`. */
  readonly service: string | undefined;
  readonly id: string | undefined;
  /** For people. Of several checks, it names first one that causes the status. */
  readonly reason: string;
}
export const readServiceEvent: Read<ServiceEvent> = objectOf({
  index: ["index", number],
  atMs: ["at_ms", number],
  type: [
    "type",
    oneOf(
      "registered",
      "changed",
      "removed",
      "passing",
      "warning",
      "critical",
      "maintenance",
      "up",
      "restarting",
      "down",
      "hidden",
    ),
  ],
  node: ["node", text],
  service: ["service", optional(text)],
  id: ["id", optional(text)],
  reason: ["reason", text],
});

/** One page. */
export interface ServiceEventPage {
  readonly events: readonly ServiceEvent[];
  /** Whether another page follows. */
  readonly more: boolean;
}
export const readServiceEventPage: Read<ServiceEventPage> = objectOf({
  events: ["events", listOf(readServiceEvent)],
  more: ["more", boolean],
});
