/** What the failed attempts of one call prove: whether it may go on, and the outcome if it does not. */
import { CaucusError, type ErrorCode, type WriteFailure } from "@caucus/base";
import { strangerOf } from "../answers/stranger.ts";
import type { Failure } from "./attempt.ts";

/**
 * When a request may be sent again. `write`: only if it was certainly not applied. All others: always.
 * A `repeatable` write does no harm twice, and one of a `session` gets its first answer again.
 */
export type Safety = "read" | "write" | "repeatable" | "session";

/** Errors that may be temporary: another node, or the same one a little later, may succeed. */
const PASSING: readonly ErrorCode[] = [
  "not_leader",
  "no_leader",
  "overloaded",
  "rate_limited",
  "unavailable",
  "timeout",
  "poisoned",
];

/** Within a session, these refusals are the result of the write, whichever attempt has caused it. */
const RESULTS: readonly ErrorCode[] = ["lock_lost", "not_found", "compacted", "future_revision"];

/** What a stranger answers says nothing about the cluster. */
export function isPassing(error: CaucusError): boolean {
  const { code, reason } = error;
  return (
    PASSING.includes(code) || reason === "leadership_changed" || strangerOf(error) !== undefined
  );
}

/** A node speaks only of the attempt that it has seen. An earlier one may have been executed. */
const ALL_CLEAR = /; nothing was (executed|written)\b/;

/** The same error with an outcome. */
export function withOutcome(error: CaucusError, outcome: WriteFailure): CaucusError {
  if (error.outcome === outcome) return error;
  const message =
    outcome === "unknown"
      ? error.message.replace(ALL_CLEAR, "; an earlier attempt may have been executed")
      : error.message;
  return new CaucusError(error.code, message, { ...error, cause: error.cause, outcome });
}

/** Whether this node would fail in the same way however often it was asked. */
export function isLasting({ error, kind }: Failure): boolean {
  if (kind === "foreign" || strangerOf(error)?.isLasting) return true;
  // An agent that has seeds says when to come back.
  if (error.reason === "no_member") return error.retryAfterSeconds === undefined;
  return error.reason === "tls";
}

/** A response says more than its absence, and one of the own cluster says most. */
const WEIGHTS = { unreachable: 0, lost: 0, foreign: 1, refused: 2 } as const;

export class Failures {
  readonly #safety: Safety;
  readonly #asked = new Set<string>();
  /** Whether any attempt so far may have taken effect. */
  #isInDoubt = false;
  #lastWeight = 0;
  #last: CaucusError | undefined;

  constructor(safety: Safety) {
    this.#safety = safety;
  }

  /** The error that says most about why the call has not succeeded. */
  get last(): CaucusError | undefined {
    return this.#last;
  }

  /** @throws CaucusError if the request must not be sent again, or would only be refused again */
  add(endpoint: string, { error, kind }: Failure): void {
    this.#asked.add(endpoint);
    this.#isInDoubt ||= kind === "lost" || (kind === "refused" && mayHaveApplied(error));
    if (kind === "refused" && !isPassing(error)) {
      if (this.#safety === "session" && RESULTS.includes(error.code)) this.#isInDoubt = false;
      throw error;
    }
    if (this.#isInDoubt && this.#safety === "write") throw error;
    const isForeign = error.reason === "tls" || strangerOf(error) !== undefined;
    const weight = WEIGHTS[isForeign ? "foreign" : kind];
    if (weight < this.#lastWeight) return;
    this.#last = error;
    this.#lastWeight = weight;
  }

  /** A node has executed the request, so whatever fails from now on leaves the caller in doubt. */
  answered(): void {
    this.#isInDoubt = true;
  }

  /** Adds the outcome to errors of writes; reads have none. */
  final(error: CaucusError): CaucusError {
    if (this.#safety === "read") return error;
    return withOutcome(error, this.#isInDoubt ? "unknown" : "not_applied");
  }

  timeIsOver(timeoutMs: number): CaucusError {
    const cause = this.#last;
    const tried = cause && `; tried ${[...this.#asked].join(", ")}; last error: ${cause.message}`;
    const message = `no node answered within ${timeoutMs} ms${tried ?? ""}`;
    const { leader, reason, retryAfterSeconds } = cause ?? {};
    const options = { cause, leader, reason, retryAfterSeconds };
    return new CaucusError(cause?.code ?? "timeout", message, options);
  }
}

/** A write that is rejected as invalid was not applied, even if the node does not say so. */
function mayHaveApplied(error: CaucusError): boolean {
  if (error.outcome !== undefined) return error.outcome === "unknown";
  if (strangerOf(error)?.hasTurnedAway) return false;
  return isPassing(error) || error.code === "internal";
}
