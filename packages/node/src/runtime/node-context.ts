import type { Clock, Logger, Scheduler } from "@caucus/base";
import type { Placement, StateStore } from "@caucus/kv";
import type { Member } from "@caucus/raft";
import type { NodeCalls, PeerReleases } from "@caucus/rpc";
import type { IdentityStore } from "@caucus/storage";
import type { Deadlines } from "./deadlines.ts";
import type { Readers } from "./readers.ts";
import type { StallMonitor } from "./stall-monitor.ts";

/** What nearly every part of a node needs. Each node creates one and shares it among its parts. */
export interface NodeContext {
  readonly self: Member;
  readonly clock: Clock;
  /** Calls to other nodes. */
  readonly calls: NodeCalls;
  readonly releases: PeerReleases;
  readonly logger: Logger;
  readonly identity: IdentityStore;
  readonly state: StateStore;
  /** The newest state level that this node accepts. */
  readonly stateLevel: number;
  /** The level above which this node does not let its cluster rise. */
  readonly heldLevel?: number | undefined;
  readonly deadlines: Deadlines;
  /** Undefined if the node names no zone, and is no standby. */
  readonly placement?: Placement | undefined;
  readonly stalls: StallMonitor;
  readonly slices: Scheduler;
  readonly readers: Readers;
  /**
   * Aborted once the node no longer serves anything, because it is stopping, its storage has failed
   * or its cluster has yielded to another one. All background loops then end.
   */
  readonly signal: AbortSignal;
  /** Resolves after about `ms`, or at once when the node stops. */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Like `sleep`, for a job that has nothing to do. It goes on sleeping until the state, the leader,
   * the members or gossip change, but for one more second at most.
   */
  readonly rest: (ms: number) => Promise<void>;
}

/** Why a node serves no requests. */
export interface ServiceRefusal {
  readonly code: "poisoned" | "unavailable";
  readonly message: string;
}
