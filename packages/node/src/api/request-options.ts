/** What every read and every write may ask for. */

import type { FencingToken, PointReader, Principal, SessionTag } from "@caucus/kv";
import type { RequestContext } from "./request-context.ts";

/**
 * `linearizable`: sees every write acknowledged before the call. `local`: sees what this node has
 * applied.
 */
export type Consistency = "linearizable" | "local";

export interface WriteOptions {
  /**
   * Default 5,000, range 1 to 60,000. A write that runs out of time fails with `timeout`, or with
   * `no_leader` if no leader is known. The outcome is `not_applied` if the write is certainly in no
   * log, otherwise `unknown`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * If true (the default), a follower forwards the write to the leader. If false, the write fails
   * immediately with `not_leader` and outcome `not_applied`.
   */
  readonly forward?: boolean;
  /**
   * Who asks for the write. This is taken on trust; clients go through a {@link Caller}, which sets
   * it. Without one, the write fails with `unauthenticated` once the cluster requires authentication.
   */
  readonly principal?: Principal | undefined;
  readonly session?: SessionTag | undefined;
  /** The write fails with `lock_lost` unless this token holds its lock when the write is applied. */
  readonly fencing?: FencingToken | undefined;
  /** The request that this is a step of. A member's own work has none. */
  readonly context?: RequestContext | undefined;
}

export interface ReadOptions {
  /** Default `linearizable`. */
  readonly consistency?: Consistency;
  /**
   * With `local`: sees at least every write that was acknowledged this many ms before the call. If
   * this node can't tell whether its state is that new, the read becomes a linearizable one.
   * Default: no limit.
   */
  readonly maxStaleMs?: number | undefined;
  /** Only these parts of the state must be as new as the other options ask. */
  readonly dependsOn?: ((state: PointReader) => readonly string[] | undefined) | undefined;
  /** Default 5,000, range 1 to 60,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Reads the state as it was at this revision. Default: the latest one. Fails with `compacted` if
   * it is no longer kept, and with `future_revision` if the cluster has not made it yet. A node that
   * lacks it catches up first, even for a local read; if it can't, that fails with `unavailable`.
   */
  readonly revision?: number | undefined;
  /** The request that this is a step of. A member's own work has none. */
  readonly context?: RequestContext | undefined;
}
