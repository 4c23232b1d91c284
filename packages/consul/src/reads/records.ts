/**
 * The registry's records as Consul shows them, and their shapes for filters. Only what raises a
 * record's `modifyIndex` is shown, so that an index means the same answer on every node.
 */
import { createHash } from "node:crypto";
import { spellingOf } from "@caucus/kv";
import {
  type Check,
  checkTypeOf,
  type Instance,
  type RegistryNode,
  type ServiceEntry,
} from "@caucus/registry";
import type { Shape } from "../filter/compile-filter.ts";

export const PRESENCE_CHECK = "serfHealth";
export const NODE_MAINTENANCE = "_node_maintenance";
export const SERVICE_MAINTENANCE = "_service_maintenance:";

const TEXTS = { "*": "" } as const;
const INDEXES = { CreateIndex: 0, ModifyIndex: 0 } as const;
const ADDRESSES = { "*": { Address: "", Port: 0 } } as const;
const WEIGHTS = { Passing: 0, Warning: 0 } as const;
const PLACE = { ID: "", Node: "", Address: "", Datacenter: "", TaggedAddresses: TEXTS } as const;

export const NODE_SHAPE: Shape = { ...PLACE, Meta: TEXTS, ...INDEXES };
export const SERVICE_SHAPE: Shape = {
  Kind: "",
  ID: "",
  Service: "",
  Tags: [""],
  Address: "",
  TaggedAddresses: ADDRESSES,
  Meta: TEXTS,
  Port: 0,
  Weights: WEIGHTS,
  EnableTagOverride: false,
  ...INDEXES,
};
export const CHECK_SHAPE: Shape = {
  Node: "",
  CheckID: "",
  Name: "",
  Status: "",
  Notes: "",
  Output: "",
  ServiceID: "",
  ServiceName: "",
  ServiceTags: [""],
  Type: "",
  ...INDEXES,
};
export const HEALTH_SHAPE: Shape = {
  Node: NODE_SHAPE,
  Service: SERVICE_SHAPE,
  Checks: [CHECK_SHAPE],
};
export const FLAT_SHAPE: Shape = {
  ...PLACE,
  NodeMeta: TEXTS,
  ServiceKind: "",
  ServiceID: "",
  ServiceName: "",
  ServiceTags: [""],
  ServiceAddress: "",
  ServiceTaggedAddresses: ADDRESSES,
  ServicePort: 0,
  ServiceWeights: WEIGHTS,
  ServiceMeta: TEXTS,
  ServiceEnableTagOverride: false,
  ...INDEXES,
};

/** A UUID of version 8, from the name. */
export function nodeIdOf(name: string): string {
  const hex = createHash("sha256").update(name).digest("hex");
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-a$4-$5");
}

const ids = new WeakMap<RegistryNode, string>();

function idOf(node: RegistryNode): string {
  const id = ids.get(node) ?? nodeIdOf(node.name);
  ids.set(node, id);
  return id;
}

export function nodeBody(node: RegistryNode, datacenter: string): object {
  return {
    ID: idOf(node),
    Node: spellingOf(node),
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: { lan: node.address, wan: node.address },
    Meta: Object.fromEntries(node.meta),
    CreateIndex: node.createIndex,
    ModifyIndex: node.modifyIndex,
  };
}

export function serviceBody(instance: Instance): object {
  return {
    Kind: "",
    ID: instance.id,
    Service: instance.service,
    Tags: instance.tags,
    Address: instance.address,
    TaggedAddresses: addressesOf(instance),
    Meta: Object.fromEntries(instance.meta),
    Port: instance.port,
    Weights: { Passing: instance.passingWeight, Warning: instance.warningWeight },
    EnableTagOverride: instance.allowsTagOverride,
    CreateIndex: instance.createIndex,
    ModifyIndex: instance.modifyIndex,
  };
}

/** An entry of `catalog/service`. */
export function flatBody({ instance, node }: ServiceEntry, datacenter: string): object {
  return {
    ID: idOf(node),
    Node: spellingOf(node),
    Address: node.address,
    Datacenter: datacenter,
    TaggedAddresses: { lan: node.address, wan: node.address },
    NodeMeta: Object.fromEntries(node.meta),
    ServiceKind: "",
    ServiceID: instance.id,
    ServiceName: instance.service,
    ServiceTags: instance.tags,
    ServiceAddress: instance.address,
    ServiceTaggedAddresses: addressesOf(instance),
    ServiceWeights: { Passing: instance.passingWeight, Warning: instance.warningWeight },
    ServiceMeta: Object.fromEntries(instance.meta),
    ServicePort: instance.port,
    ServiceEnableTagOverride: instance.allowsTagOverride,
    CreateIndex: instance.createIndex,
    ModifyIndex: instance.modifyIndex,
  };
}

export function healthBody({ instance, node }: ServiceEntry, datacenter: string): object {
  const checks = [...nodeChecks(node), ...instanceChecks(instance, node)];
  return { Node: nodeBody(node, datacenter), Service: serviceBody(instance), Checks: checks };
}

function addressesOf({ taggedAddresses }: Instance): object {
  return Object.fromEntries(
    taggedAddresses.map(({ address, port, tag }) => [tag, { Address: address, Port: port }]),
  );
}

export interface CheckBody {
  readonly CheckID: string;
  readonly Status: Check["status"];
  readonly Output: string;
  readonly ServiceID: string;
  readonly [field: string]: unknown;
}

type Shown = Pick<Check, "id" | "name" | "notes" | "output" | "status"> & {
  readonly type: string;
  readonly body?: string;
};

export function nodeChecks(node: RegistryNode): CheckBody[] {
  const isDown = node.state === "down";
  const presence: Shown = {
    id: PRESENCE_CHECK,
    name: "Serf Health Status",
    notes: "",
    type: "",
    status: isDown ? "critical" : "passing",
    output: isDown ? "Agent not live or unreachable" : "Agent alive and reachable",
  };
  const checks = [
    ...(node.state === "external" ? [] : [presence]),
    ...maintenanceOf(NODE_MAINTENANCE, "Node Maintenance Mode", node.maintenance),
    ...node.checks.map(shown),
  ];
  return checks.map((check) => checkBody(check, spellingOf(node), node, undefined));
}

export function instanceChecks(instance: Instance, node: RegistryNode): CheckBody[] {
  const { checks, id, maintenance } = instance;
  const more = maintenanceOf(SERVICE_MAINTENANCE + id, "Service Maintenance Mode", maintenance);
  return [...more, ...checks.map(shown)].map((check) =>
    checkBody(check, spellingOf(node), instance, instance),
  );
}

function shown(check: Check): Shown {
  return checkTypeOf(check) === "script" ? { ...check, type: "script" } : check;
}

function maintenanceOf(id: string, name: string, notes: string | undefined): Shown[] {
  if (notes === undefined) return [];
  return [{ id, name, notes, type: "maintenance", status: "critical", output: "" }];
}

/** As in Consul, the definition of a check that a node runs stays out: its headers and its body may hold credentials. */
function checkBody(
  check: Shown,
  node: string,
  holder: Instance | RegistryNode,
  instance: Instance | undefined,
): CheckBody {
  return {
    Node: node,
    CheckID: check.id,
    Name: check.name,
    Status: check.status,
    Notes: check.notes,
    Output: check.output,
    ServiceID: instance?.id ?? "",
    ServiceName: instance?.service ?? "",
    ServiceTags: instance?.tags ?? [],
    Type: check.type === "manual" ? "" : check.type,
    Definition: check.type === "manual" ? definitionOf(check.body) : {},
    CreateIndex: holder.createIndex,
    ModifyIndex: holder.modifyIndex,
  };
}

/** A check that nobody runs keeps the definition from `catalog/register` as its body. */
function definitionOf(body = ""): unknown {
  try {
    return body.startsWith("{") ? JSON.parse(body) : {};
  } catch {
    return {};
  }
}
