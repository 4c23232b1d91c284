/** What the failed attempts of one call prove: whether it may go on, and the outcome if it does not. */
import { CaucusError, type ErrorCode, type WriteFailure } from "@caucus/base";
import type { AttemptOutcome } from "./attempt.ts";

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

export function isPassing({ code, reason }: CaucusError): boolean {
  return PASSING.includes(code) || reason === "leadership_changed";
}

/** The same error with an outcome. */
export function withOutcome(error: CaucusError, outcome: WriteFailure): CaucusError {
  if (error.outcome === outcome) return error;
  return new CaucusError(error.code, error.message, { ...error, cause: error.cause, outcome });
}

type Failure = Exclude<AttemptOutcome, { readonly kind: "answer" }>;

/** Whether this node would fail in the same way however often it was asked. */
export function isLasting({ error: { reason }, kind }: Failure): boolean {
  return kind === "foreign" || reason === "no_member" || reason === "tls";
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
    const weight = error.reason === "tls" ? WEIGHTS.foreign : WEIGHTS[kind];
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
  return isPassing(error) || error.code === "internal";
}
