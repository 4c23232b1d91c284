import type { ChitchatStats, ClusterStateSnapshot, IdSnapshot } from "@caucus/chitchat";
import type { SecurityMode } from "@caucus/security";
import type { ServiceInfo } from "./service-info.ts";

/**
 * `left`: the node announced that it was stopping. `unknown`: the node has not yet shown a sign of
 * life, but has not been known for long enough to be considered dead.
 */
export type GossipState = "live" | "dead" | "left" | "unknown";

/** One node of the gossip cluster, as this node sees it. It may be running a different program. */
export interface GossipedNode {
  /** Name, generation and gossip address. */
  readonly id: IdSnapshot;
  readonly isSelf: boolean;
  readonly state: GossipState;
  /** Whether `state` is `live`. */
  readonly isLive: boolean;
  /** Set if it counts as live, but has missed several rounds. */
  readonly isOverdue?: boolean;
  /** The service that the node advertises; undefined if none, as is usual for other programs. */
  readonly service: ServiceInfo | undefined;
  readonly apiAddress: string | undefined;
  /** Where it serves the etcd API, if it does. */
  readonly etcdAddress?: string | undefined;
  readonly version: string | undefined;
  /** What it has given to `tellFailing`, unless that is empty. */
  readonly failing?: string;
  /** Only nodes with a secret have these two. The secret in use comes first. */
  readonly securityMode?: SecurityMode | undefined;
  readonly secretIds?: readonly string[] | undefined;
  /** Only nodes that take part in Raft have this field and those below. */
  readonly label: number | undefined;
  readonly key: string | undefined;
  readonly rpcAddress: string | undefined;
  /** The Raft cluster that the node claims to belong to. */
  readonly cluster: string | undefined;
  /**
   * The cluster to which the node's own cluster has yielded, if any. The node then serves nothing.
   */
  readonly yieldsTo: string | undefined;
  /** Set if the node says that it was removed from its cluster. Its data then no longer changes. */
  readonly isRemoved?: true;
}

/** The Raft cluster that the seeds of a node stand for. */
export type SeedCluster =
  | { readonly kind: "shown"; readonly cluster: string }
  /**
   * The node has no seeds that could show one, so any will do. `cluster` is the first that was alone in
   * sight, until gossip forgets it.
   */
  | { readonly kind: "open"; readonly cluster: string | undefined }
  | { readonly kind: "unknown"; readonly reason: string };

/**
 * What gossip offers to the edges (HTTP, command line). A node can write only its own keys, but can
 * read those of all nodes. Methods that can fail throw CaucusError `invalid_argument` or
 * `overloaded`.
 */
export interface GossipService {
  /** Nodes with another cluster id are ignored. */
  readonly clusterId: string;
  readonly self: IdSnapshot;
  /** Whether plain gossip is refused. */
  readonly isSealRequired: boolean;
  /**
   * Live nodes, starting with this one. Another node counts as dead until its heartbeat has been
   * seen to increase.
   */
  liveNodes(): readonly IdSnapshot[];
  deadNodes(): readonly IdSnapshot[];
  /**
   * Everything known, in the Rust library's JSON format. `stringifySnapshot` turns it into text.
   */
  snapshot(): ClusterStateSnapshot;
  /**
   * This node and all others, ordered by name. A node that has restarted appears only once: as its
   * running instance or, if none is running, its latest one. If several running nodes have the same
   * name, all of them appear.
   */
  members(): readonly GossipedNode[];
  /** A cheap text that stays the same only while the nodes, their liveness and their keys do. */
  changeMark(): string;
  /** Gossip addresses of the configured seeds, as their names currently resolve. */
  seeds(): readonly string[];
  /** Whether this node has lately met one with another cluster id. */
  meetsOtherClusterId(): boolean;
  /** The cluster that this node may serve or join. */
  seedCluster(): SeedCluster;
  /**
   * Whether more than merged gossip connects this member with another cluster: the seeds of some node,
   * or a former member of that cluster at this node's gossip address.
   */
  isLinkedTo(cluster: string): boolean;

  /** The value of one of this node's own keys; undefined if there is none or it was deleted. */
  get(key: string): string | undefined;
  /** Rejects keys that are reserved for the node itself. */
  set(key: string, value: string): void;
  /**
   * Deletes the key on this node immediately, and on the other nodes within the next gossip rounds.
   * Returns false if there is no such key.
   */
  delete(key: string): boolean;

  /** Problems with this node's gossip, as sentences; usually empty. */
  warnings(): readonly string[];

  /** The share of the table of nodes, from 0 to 1, that can't be evicted. */
  tableUsage(): number;

  /** Counters since the node started. */
  stats(): ChitchatStats;

  /** Tells the other nodes which of this node's instances in the registry fail. */
  tellFailing(failing: string): void;

  /** False while `service` is the default one, which nobody has named. */
  readonly isServiceChosen: boolean;
  service(): ServiceInfo;
  updateService(service: ServiceInfo): void;
}
