/** The records of the service registry, since state level 9 (docs/design/registry.md). */

export const REGISTRY_LIMITS = {
  /** 5,000 below state level 12. */
  nodes: 15_000,
  /** 50,000 below state level 12. */
  instances: 100_000,
  instancesOfNode: 1_000,
  /** Of one instance or node. */
  checks: 16,
  /** Of a tag, an encoded node, or encoded checks without their output. Below state level 13, also of an instance. */
  definitionBytes: 16_384,
  /** Of an encoded instance, without the output of its checks. */
  instanceBytes: 131_072,
  addressBytes: 1_024,
  nameBytes: 256,
  outputBytes: 1_024,
  metaPairs: 64,
  metaKeyBytes: 128,
  metaValueBytes: 512,
  /** Instances in one report. */
  reports: 100,
  /** How many of the latest events are kept. */
  events: 10_000,
} as const;

/** From best to worst. The position is the number on the wire, in the other lists here too. */
export const CHECK_STATUSES = ["passing", "warning", "critical"] as const;
export type CheckStatus = (typeof CHECK_STATUSES)[number];

/** Nobody runs a `manual` check: it keeps the status that it was given. */
export const CHECK_TYPES = ["ttl", "http", "tcp", "grpc", "manual"] as const;
export type CheckType = (typeof CHECK_TYPES)[number];

/** Not an object, because `__proto__` is a name like any other. */
export type Pairs = readonly (readonly [name: string, value: string])[];

/** Fields that do not concern its type are empty, 0 or false. */
export interface CheckDefinition {
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  readonly type: CheckType;
  /** A URL for `http`, `host:port` for `tcp`, and `host:port` or `host:port/service` for `grpc`. */
  readonly target: string;
  /** The pause between two probes, or the time to live. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly method: string;
  /** They may hold credentials, so no read shows them. */
  readonly headers: Pairs;
  readonly body: string;
  /** For `tcp` and `grpc`. */
  readonly usesTls: boolean;
  /** For `http`. Absent means false. */
  readonly followsRedirects?: boolean;
  readonly skipsVerification: boolean;
  readonly serverName: string;
  /** So many results in a row change the status. 0 counts as 1. */
  readonly successesToPass: number;
  readonly failuresToWarn: number;
  readonly failuresToFail: number;
  /** The instance is removed once the check has been critical for this long; 0: never. */
  readonly removeAfterMs: number;
}

export interface CheckResult {
  readonly status: CheckStatus;
  readonly output: string;
}

export interface Check extends CheckDefinition, CheckResult {
  /**
   * The cluster's date when it got this status. Only records have it, and not those whose status was set
   * below state level 16, or before the cluster had a date.
   */
  readonly sinceMs?: number | undefined;
}

/** What a service says about one of its instances. */
export interface Registration {
  /** Unique on its node. */
  readonly id: string;
  /** Names that differ only in the case of ASCII letters mean one service. */
  readonly service: string;
  /** Usually a host, but any text from state level 13 on. Empty: that of the node. */
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Pairs;
  readonly taggedAddresses: readonly TaggedAddress[];
  readonly passingWeight: number;
  readonly warningWeight: number;
  /** Consul's `EnableTagOverride`. It is only shown. */
  readonly allowsTagOverride: boolean;
  /** It comes from the node's own settings, and goes when those no longer name it. */
  readonly isDeclared: boolean;
  /** A check that is registered already, with the same definition, keeps its result. */
  readonly checks: readonly Check[];
}

export interface TaggedAddress {
  readonly tag: string;
  readonly address: string;
  readonly port: number;
}

export interface Instance extends Registration {
  readonly node: string;
  /** The reason, while it is in maintenance. */
  readonly maintenance: string | undefined;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** `restarting` looks like `up` to consumers. An `external` node runs no Caucus, and is never down. */
export const NODE_STATES = ["up", "restarting", "down", "external"] as const;
export type NodeState = (typeof NODE_STATES)[number];

export interface NodeDefinition {
  /** In lower case. A DNS label; that of an external node may have several. */
  readonly name: string;
  /** An IP address or a host name. That of an external node is any text from state level 13 on. */
  readonly address: string;
  readonly meta: Pairs;
  /** That of an external node is empty, or its name with capitals. */
  readonly gossipName: string;
  /** Names the process that has claimed the node. Empty for an external node. */
  readonly session: string;
  /** The user that may speak for it. Empty if the claim had no credential. */
  readonly owner: string;
}

export interface RegistryNode extends NodeDefinition {
  readonly state: NodeState;
  /**
   * While it is down: the date since which it is, and for how long it is known to have been. While it
   * restarts, the first is the time after which it counts as down; 0 for the default.
   */
  readonly downAtMs: number;
  readonly silentMs: number;
  /** These count for all of its instances, like `maintenance`. */
  readonly checks: readonly Check[];
  readonly maintenance: string | undefined;
  readonly instances: number;
  /** A node that returns from the record of its removal keeps it. */
  readonly createIndex: number;
  /** Of the last change that consumers can see. A restart is none. */
  readonly modifyIndex: number;
  /** The index of the last change of the node itself, seen or not. Conditions name it. */
  readonly version: number;
}

/** A node as it was at its removal, since state level 16. Its instances are rows of their own. */
export interface Removal {
  readonly node: RegistryNode;
  /** The cluster's date. */
  readonly atMs: number;
  /** What it counts, with its instances, towards the limit of all such records. */
  readonly bytes: number;
}

/** Lets the index of a service rise when an instance leaves it. */
export interface ServiceName {
  /** In lower case. */
  readonly name: string;
  readonly instances: number;
  readonly removalIndex: number;
}

export interface RegistryHead {
  /** Rises by one with each event. It is 1 in an empty registry. */
  readonly index: number;
  /** No service or list has a lower index. Only a restore raises it. */
  readonly baseIndex: number;
  /** The index of every name without a record. */
  readonly floorIndex: number;
  /** Of the last change of what is registered, whatever its health. */
  readonly servicesIndex: number;
  /** Of the last change of the list of nodes, whatever their health. */
  readonly nodesIndex: number;
  /** Of the last change that consumers can see. */
  readonly healthIndex: number;
  readonly nodes: number;
  readonly instances: number;
}

export const EMPTY_REGISTRY: RegistryHead = {
  index: 1,
  baseIndex: 1,
  floorIndex: 1,
  servicesIndex: 1,
  nodesIndex: 1,
  healthIndex: 1,
  nodes: 0,
  instances: 0,
};

export const EVENT_TYPES = [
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
] as const;

/** One change of one instance or node. */
export interface RegistryEvent {
  readonly index: number;
  /** The cluster's date; 0 if it had none yet. */
  readonly atMs: number;
  readonly type: (typeof EVENT_TYPES)[number];
  readonly node: string;
  /** Both are empty if it concerns the node. */
  readonly id: string;
  readonly service: string;
  readonly reason: string;
}

/** Only ASCII, because the rest of `toLowerCase` depends on the version of Node.js. */
export function foldCase(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export function worstOf(results: readonly Pick<CheckResult, "status">[]): CheckStatus {
  if (results.some(({ status }) => status === "critical")) return "critical";
  return results.some(({ status }) => status === "warning") ? "warning" : "passing";
}

/** V10: a new check is critical before it has run, so the first reason for not passing is news too. */
export function isNews(result: CheckResult, recorded: CheckResult): boolean {
  if (result.status !== recorded.status) return true;
  return result.status !== "passing" && recorded.output === "" && result.output !== "";
}

const HIDDEN_AFTER_MS: number = 15 * 60_000;

/** For how long an instance is listed, as critical, after its node went down. */
export function hiddenAfterMs({ checks }: Pick<Registration, "checks">): number {
  const asked = checks.map(({ removeAfterMs }) => removeAfterMs).filter((ms) => ms > 0);
  return asked.length === 0 ? HIDDEN_AFTER_MS : Math.min(...asked);
}

/** The owner of the nodes that members have claimed. */
export const MEMBER_OWNER = "member";

/** The name of a node with the capitals that it was given, which `gossipName` keeps. */
export function spellingOf({
  gossipName,
  name,
}: Pick<NodeDefinition, "gossipName" | "name">): string {
  return gossipName.length === name.length && foldCase(gossipName) === name ? gossipName : name;
}
