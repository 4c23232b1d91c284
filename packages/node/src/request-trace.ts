/** The value of a field of {@link RequestTrace} while the request waits, and after it has failed. */
export const UNFINISHED = -1;

/**
 * Where the node notes what a request has waited for, so that a slow one can be explained afterwards.
 * Both fields are 0 at first.
 */
export interface RequestTrace {
  /** The index of its write, for `NodeMetrics.stages`. */
  logIndex: number;
  /** How long its linearizable read waited until this node was known to be up to date. */
  confirmMs: number;
}
