/** The request of which a call of the node is a step. */
import type { WorkOwner } from "@caucus/base";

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

/** What the node knows of a request. Work that several requests share must not be given that of one. */
export interface RequestContext extends RequestTrace, WorkOwner {
  /** How long it has waited to be admitted, in ms. This counts towards the timeout of a write. */
  readonly turnMs: number;
  /** False once it has been answered, or its client has gone. */
  readonly isOpen: boolean;
  /** The time until its client's deadline; infinite if that has named none. */
  leftMs(): number;
  /** @throws CaucusError `aborted` if it is not open, or `timeout` after its deadline */
  check(): void;
  /** Reserves memory for a response of this size. Returns a promise only if it has to wait. */
  readonly hold?: ((bytes: number) => Promise<void> | undefined) | undefined;
  /** H29: counts a result that exists already. False if it must be dropped. */
  readonly tryKeep?: ((bytes: number) => boolean) | undefined;
  /** Gives back what `hold` has reserved. */
  readonly giveBack?: (() => void) | undefined;
}

const NO_CONNECTION = {};

/** The context of the options, or else one for a member's own work, which no client waits for. */
export function contextOf(options: {
  readonly context?: RequestContext | undefined;
}): RequestContext {
  return options.context ?? new OwnWork();
}

class OwnWork implements RequestContext {
  readonly client = "";
  readonly connection: object = NO_CONNECTION;
  readonly turnMs = 0;
  readonly isOpen = true;
  logIndex = 0;
  confirmMs = 0;

  leftMs(): number {
    return Number.POSITIVE_INFINITY;
  }

  check(): void {}
}
