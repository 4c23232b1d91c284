/** What watches and waits for locks share: one stream from one node, and going on after it fails. */
import { CaucusError } from "@caucus/base";
import { fieldOf } from "../answers/json.ts";
import { errorOfProblem } from "../answers/problem.ts";
import { readRetention } from "../answers/state-answers.ts";
import { type CallOptions, timeoutOf } from "../client-config.ts";
import type { Subscription } from "../transport/transport.ts";
import { silence, transportError } from "./attempt.ts";
import { clock } from "./clock.ts";
import { isPassing } from "./failures.ts";
import { requireLossless } from "./lossless.ts";
import { type RequestLoop, stateRequest } from "./request-loop.ts";
import { abortError, pause, Scope } from "./scope.ts";

/**
 * Yields the messages of the preferred node, for as long as it has news. The first one gets half of
 * the timeout, or all of it if `isPatient`: for a node that has just answered, and may only be slow.
 * @throws CaucusError; after a passing one, another node is preferred
 */
export async function* subscribe(
  loop: RequestLoop,
  subscription: Subscription,
  silenceMs: number,
  call: CallOptions,
  isPatient: boolean = false,
): AsyncGenerator<unknown> {
  const { cluster, config, endpoints, revisions } = loop;
  const endpoint = endpoints.preferred;
  const revisionMin = subscription.kind === "acquire" ? revisions.seen : 0;
  if (revisions.error !== undefined) throw revisions.error;
  requireLossless(subscription);
  const scope = new Scope(call.signal);
  const expectWithin = (limitMs: number): void => {
    scope.endAt(clock.monotonicMs() + limitMs, () => silence(endpoint, limitMs));
    scope.signal.throwIfAborted();
  };
  try {
    expectWithin(Math.min(silenceMs, timeoutOf(config, call) / (isPatient ? 1 : 2)));
    const wanted = { ...subscription, cluster };
    for await (const message of config.transport.subscribe(endpoint, wanted, scope.signal)) {
      // The time that the caller takes is no silence of the node.
      expectWithin(Number.POSITIVE_INFINITY);
      throwIfFailure(endpoint, message);
      revisions.note(message, revisionMin);
      yield message;
      expectWithin(silenceMs);
    }
    scope.signal.throwIfAborted();
  } catch (thrown) {
    const cause = transportError(endpoint, thrown, scope.signal);
    // One node of another cluster proves nothing: `latestRevision` asks them all. That request
    // also replaces a credential that has expired, or else fails for good.
    const isInDoubt = cause.code === "wrong_cluster" || cause.code === "unauthenticated";
    if (call.signal?.aborted || !(isPassing(cause) || isInDoubt)) throw cause;
    endpoints.avoid(endpoint);
    throw isInDoubt ? new CaucusError("unavailable", cause.message, { cause }) : cause;
  } finally {
    scope.end();
  }
}

function throwIfFailure(endpoint: string, message: unknown): void {
  const kind = fieldOf(message, "kind");
  if (kind === "error") throw errorOfProblem(503, message);
  if (kind !== "waiting" && kind !== "unavailable") return;
  throw new CaucusError("unavailable", `${endpoint}: ${fieldOf(message, "reason")}`);
}

/**
 * A linearizable read of the revision. It also finds a node that can serve a subscription.
 * @throws CaucusError `wrong_cluster` if the cluster has less than this client has seen
 */
export async function latestRevision(loop: RequestLoop, call: CallOptions): Promise<number> {
  const request = stateRequest("read", "GET /api/kv/retention", readRetention, { isLatest: true });
  return (await loop.run(request, call)).revision;
}

/** `timeoutMs` concerns only the start. After that, a watch waits for the cluster for any time. */
export interface LastingOptions extends CallOptions {
  /** Told of each failure after which the client tries again. */
  readonly onInterrupted?: ((error: CaucusError) => void) | undefined;
}

export interface RetryOptions extends LastingOptions {
  readonly signal: AbortSignal;
  /** Whether to go on for ever even if nothing has worked yet. Default: for the timeout. */
  readonly isPatient?: boolean;
}

/** Paces the attempts of something that outlasts failures of nodes. */
export class Retries {
  readonly #loop: RequestLoop;
  readonly #options: RetryOptions;
  #deadlineMs: number;
  #pauses = 0;
  /** How long a node has told this client to hold back. */
  #askedMs = 0;
  /**
   * The last failure other than silence, which says less. A browser delays WebSockets by seconds once
   * many have failed, so the last attempts behind a proxy that refuses them only time out.
   */
  #told: CaucusError | undefined;

  constructor(loop: RequestLoop, options: RetryOptions) {
    this.#loop = loop;
    this.#options = options;
    this.#deadlineMs = clock.monotonicMs() + timeoutOf(loop.config, options);
  }

  succeeded(): void {
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#pauses = 0;
  }

  /** Throws the error again, unless another attempt may help. */
  failed(thrown: unknown): void {
    const { isPatient, onInterrupted, signal } = this.#options;
    if (signal.aborted) throw abortError(signal);
    const error = CaucusError.from(thrown);
    // A proxy may answer with any status for a while.
    const mayPass = isPassing(error) || error.code === "internal";
    if (!mayPass) throw error;
    if (error.code !== "timeout") this.#told = error;
    if (!isPatient && clock.monotonicMs() > this.#deadlineMs) throw this.#told ?? error;
    if (error.code === "rate_limited") this.#askedMs = (error.retryAfterSeconds ?? 1) * 1_000;
    onInterrupted?.(error);
  }

  /** The time varies, so that the clients of a node that died do not all come back at once. */
  pause(): Promise<void> {
    const pauseMs = this.#askedMs + this.#loop.pauseMs(this.#pauses++) * (0.5 + Math.random());
    this.#askedMs = 0;
    return pause(pauseMs, this.#options.signal);
  }
}

/** Repeats `work` until it succeeds, fails for good, or is aborted. */
export async function persist<Result>(
  loop: RequestLoop,
  options: RetryOptions,
  work: () => Promise<Result>,
): Promise<Result> {
  const retries = new Retries(loop, { ...options, isPatient: true });
  for (;;) {
    try {
      return await work();
    } catch (thrown) {
      retries.failed(thrown);
    }
    await retries.pause();
  }
}
