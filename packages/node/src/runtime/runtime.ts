import type { Clock, Rng, Scheduler } from "@caucus/base";
import type { ChitchatOptions } from "@caucus/chitchat";
import type { NodeRpc, NodeRpcOptions } from "./node-rpc.ts";

/**
 * The world around a member: time, randomness and the other nodes. A member reaches them only
 * through this interface, so the simulator can run whole members in a world of its own.
 */
export interface Runtime {
  readonly clock: Clock;
  readonly rng: Rng;
  /** 128 random bits as 32 hex digits: the id of a new cluster. */
  newIdentity(): string;
  /** Shares the event loop between Raft and the work for clients. */
  readonly scheduler: Scheduler;
  /** Calls `run` every `everyMs` until the returned function is called. */
  repeat(everyMs: number, run: () => void): () => void;
  /**
   * The processor time of the process so far, and the time for which its event loop has had work.
   * Without them, load can't be told from starvation, and a leader that limps does not hand over.
   */
  readonly processorUse?:
    | (() => { readonly processorMs: number; readonly activeMs: number })
    | undefined;
  openRpc(options: NodeRpcOptions): NodeRpc;
  /** Undefined fields use the gossip library's defaults. */
  readonly gossip: GossipRuntime;
}

export type GossipRuntime = Pick<
  ChitchatOptions,
  "crypto" | "generationId" | "rng" | "timers" | "transport"
>;
