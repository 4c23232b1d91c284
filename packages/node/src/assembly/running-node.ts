import type { Duplex } from "node:stream";
import type { CaucusError, Scheduler } from "@caucus/base";
import type { GossipService } from "../api/gossip-service.ts";
import type { MemberApi } from "../api/member-api.ts";
import type { NodeMetrics } from "../api/node-metrics.ts";
import type { RegistryHost } from "../api/registry-host.ts";
import type { AccessControl } from "../auth/access-control.ts";
import type { Backups } from "../backup/node-backups.ts";
import type { Formation } from "../membership/bootstrap/bootstrap.ts";
import type { NodeConnections } from "../runtime/node-rpc.ts";

/** Why a node has ended or can't go on. The process should then call `stop` and exit. */
export type NodeEnd =
  | { readonly kind: "stopped" }
  /** Storage failed or an invariant was violated: the node acknowledges nothing more. */
  | { readonly kind: "poisoned"; readonly error: Error }
  /** The cluster permanently refuses this node: label in use, removed key, restored disk, … */
  | { readonly kind: "refused"; readonly error: CaucusError };

/** A running node, as seen by its process. */
export interface RunningNode {
  readonly service: MemberApi;
  /** For edges that check the rights of their clients, with a `CheckedCaller` each. */
  readonly access: AccessControl;
  readonly backups: Backups;
  readonly metrics: NodeMetrics;
  readonly registry: RegistryHost;
  /**
   * gRPC connections: their counts, and the limit on those from strangers. A process that may open
   * only a few files lowers that limit.
   */
  readonly connections: NodeConnections;
  /**
   * Time slices for client work. The edges must do all their work for clients within them, as
   * {@link service} does with its reads.
   */
  readonly slices: Scheduler;
  /** Undefined when the node does not gossip. */
  readonly gossip: GossipService | undefined;
  /** How the node is getting into a cluster on its first start; meaningless on later starts. */
  readonly formation: Formation;
  /** Resolves once, with the first reason to end. */
  readonly ended: Promise<NodeEnd>;
  /** Takes over a connection from the HTTP port that began with the HTTP/2 preface. */
  injectConnection(socket: Duplex): void;
  /**
   * Announces in gossip that the node is leaving. If the node leads and another voter can take
   * over, also hands over leadership. Takes a limited time. Everything else keeps working, so call
   * this before closing the node's edges.
   */
  handOver(): Promise<void>;
  /** Hands over leadership, then stops everything in order. Idempotent. */
  stop(): Promise<void>;
}
