import type { Clock, Logger } from "@caucus/base";
import type { Member } from "@caucus/raft";
import type { NodeCalls } from "@caucus/rpc";

/** What nearly every part of a node needs. Each node creates one and shares it among its parts. */
export interface NodeContext {
  readonly self: Member;
  readonly clock: Clock;
  /** Calls to other nodes. */
  readonly calls: NodeCalls;
  readonly logger: Logger;
  /**
   * Aborted once the node no longer serves anything, because it is stopping, its storage has failed
   * or its cluster has yielded to another one. All background loops then end.
   */
  readonly signal: AbortSignal;
  /** Resolves after about `ms`, or at once when the node stops. */
  readonly sleep: (ms: number) => Promise<void>;
}

/** Why a node serves no requests. */
export interface ServiceRefusal {
  readonly code: "poisoned" | "unavailable";
  readonly message: string;
}
