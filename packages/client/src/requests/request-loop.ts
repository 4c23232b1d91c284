/**
 * Tries the endpoints in turn until one answers or the deadline passes. When a node does not forward,
 * the loop asks it for the leader, and adds the leader to the endpoints.
 */
import { CaucusError } from "@caucus/base";
import { fieldOf, type Read } from "../answers/json.ts";
import { type CallOptions, type ClientConfig, timeoutOf } from "../client-config.ts";
import {
  type ApiRequest,
  type AttemptOutcome,
  attempt,
  otherCluster,
  strangersAnswer,
} from "./attempt.ts";
import type { CallQueue } from "./call-queue.ts";
import { clock } from "./clock.ts";
import { Endpoints } from "./endpoints.ts";
import { Failures, isLasting, isPassing, type Safety } from "./failures.ts";
import { requireLossless } from "./lossless.ts";
import { type Moment, msSince, now } from "./moment.ts";
import { RevisionGuard } from "./revision-guard.ts";
import { abortError, pause } from "./scope.ts";

export interface LoopRequest<Answer = unknown> extends ApiRequest {
  readonly safety: Safety;
  readonly read: Read<Answer>;
  /** Whether `revision` in the answer is the latest one. Default: only for a plain write. */
  readonly isLatest?: boolean;
}

/** An answer, and when the request that got it was sent. */
export interface Timed<Answer> {
  readonly answer: Answer;
  readonly sent: Moment;
}

const PAUSE_GROWTH_MAX = 10;

/**
 * A retried write needs at least this much time, in ms, or a quarter of the whole timeout if that
 * is less. A busy node may take this long. If the retry were cut short, the outcome would be
 * `unknown` instead of a definite `not_applied`.
 */
const FURTHER_WRITE_MS_MIN = 300;
const FURTHER_READ_MS_MIN = 50;

/**
 * Timeout for asking a node for the leader. The node has just responded, so it answers quickly
 * unless it hangs. A client with a long timeout allows a fifth of that.
 */
const LEADER_MS_MAX = 1_000;

/** An address that fails without an answer after this long is silent, and has not just refused. */
const SILENT_MS_MIN = 1_000;

export const CLUSTER: ApiRequest = { method: "GET", path: "/api/cluster" };

/** What the calls of a client have learned, whether they queue or not. */
interface Learned {
  readonly endpoints: Endpoints;
  readonly revisions: RevisionGuard;
  cluster: string | undefined;
}

export class RequestLoop {
  readonly config: ClientConfig;
  readonly endpoints: Endpoints;
  readonly revisions: RevisionGuard;
  readonly queue: CallQueue | undefined;
  /** The same loop for renewals, watches and waits, which must not stand behind a program's other calls. */
  readonly unqueued: RequestLoop;
  readonly #learned: Learned;

  constructor(config: ClientConfig, queue: CallQueue | undefined, learned?: Learned) {
    this.config = config;
    this.queue = queue;
    this.#learned = learned ?? {
      endpoints: new Endpoints(config.endpoints),
      revisions: new RevisionGuard(),
      cluster: config.cluster,
    };
    this.endpoints = this.#learned.endpoints;
    this.revisions = this.#learned.revisions;
    this.unqueued = queue ? new RequestLoop(config, undefined, this.#learned) : this;
  }

  /** The cluster whose data this client has seen. It accepts no answer from any other. */
  get cluster(): string | undefined {
    return this.#learned.cluster;
  }

  /** How long to wait after something has failed this often in a row, counted from 0. */
  pauseMs(failures: number): number {
    return this.config.retryPauseMs * Math.min(2 ** failures, PAUSE_GROWTH_MAX);
  }

  /** Rejects with CaucusError, which has an outcome for writes. */
  async run<Answer>(request: LoopRequest<Answer>, call?: CallOptions): Promise<Answer> {
    return (await this.timed(request, call)).answer;
  }

  async timed<Answer>(
    request: LoopRequest<Answer>,
    call: CallOptions = {},
  ): Promise<Timed<Answer>> {
    const failures = new Failures(request.safety);
    try {
      requireLossless(request.query);
      requireLossless(request.body);
      if (this.queue === undefined) return await this.#tryInTurn(request, call, failures);
      // The program may change its objects as soon as it has made the call.
      const [copy, timeoutMs, { signal }] = [copyOf(request), timeoutOf(this.config, call), call];
      return await this.queue.run(timeoutMs, signal, () =>
        this.#tryInTurn(copy, { timeoutMs, signal }, failures),
      );
    } catch (thrown) {
      throw failures.final(CaucusError.from(thrown));
    }
  }

  async #tryInTurn<Answer>(
    request: LoopRequest<Answer>,
    call: CallOptions,
    failures: Failures,
  ): Promise<Timed<Answer>> {
    const { config, endpoints, revisions } = this;
    const { safety, isLatest = safety === "write" } = request;
    const { signal } = call;
    const timeoutMs = timeoutOf(config, call);
    const endMs = clock.monotonicMs() + timeoutMs;
    const furtherMs =
      safety === "read" ? FURTHER_READ_MS_MIN : Math.min(FURTHER_WRITE_MS_MIN, timeoutMs / 4);
    const revisionMin = isLatest ? revisions.seen : 0;
    for (let round = 0; ; round++) {
      const tried = new Set<string>();
      let isHopeless = true;
      for (let left = endpoints.without(tried); left.length > 0; left = endpoints.without(tried)) {
        const endpoint = left[0] as string;
        const sent = now();
        const leftMs = endMs - sent.monotonicMs;
        if (revisions.error !== undefined) throw revisions.error;
        if (signal?.aborted) throw abortError(signal);
        if (leftMs <= (failures.last ? furtherMs : 0)) throw failures.timeIsOver(timeoutMs);
        const shareMs = shareOf(safety, leftMs, left.length);
        const options = { ...config, cluster: this.#learned.cluster, timeoutMs: shareMs, signal };
        const outcome = unlessStranger(request, await attempt(endpoint, request, options));
        if (outcome.kind === "answer") {
          failures.answered();
          this.#recognize(endpoint, outcome.cluster);
          revisions.note(outcome.body, revisionMin);
          return { answer: request.read(outcome.body, ""), sent };
        }
        tried.add(endpoint);
        isHopeless &&= isLasting(outcome);
        const isFaulty = outcome.kind !== "refused" || isPassing(outcome.error);
        if (isFaulty && !signal?.aborted) endpoints.avoid(endpoint);
        if (outcome.kind !== "refused" && msSince(sent) >= SILENT_MS_MIN) endpoints.doubt(endpoint);
        failures.add(endpoint, outcome);
        if (isHopeless && left.length === 1) throw outcome.error;
        if (outcome.error.code === "not_leader") await this.#learnLeader(endpoint, endMs, signal);
      }
      if (signal?.aborted) throw abortError(signal);
      const askedMs = (failures.last?.retryAfterSeconds ?? 0) * 1_000;
      const pauseMs = Math.max(this.pauseMs(round), askedMs);
      if (clock.monotonicMs() + pauseMs + furtherMs >= endMs) throw failures.timeIsOver(timeoutMs);
      await pause(pauseMs, signal);
    }
  }

  /**
   * The first answer decides which cluster this client works with. Other requests may already be on
   * their way by then, so each answer is checked.
   */
  #recognize(endpoint: string, found: string | undefined): void {
    if (found === undefined) return;
    this.#learned.cluster ??= found;
    if (found !== this.#learned.cluster) throw otherCluster(endpoint, found, this.#learned.cluster);
  }

  /** Asks a node for the leader, which becomes the next endpoint to try. */
  async #learnLeader(endpoint: string, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    const leftMs = deadlineMs - clock.monotonicMs();
    const timeoutMs = Math.min(leftMs, Math.max(LEADER_MS_MAX, leftMs / 5));
    const options = { ...this.config, cluster: this.#learned.cluster, timeoutMs, signal };
    const outcome = await attempt(endpoint, CLUSTER, options);
    const body = outcome.kind === "answer" ? outcome.body : undefined;
    const address = fieldOf(fieldOf(body, "leader"), "api_addr");
    const leader = `${new URL(endpoint).protocol}//${String(address)}`;
    if (typeof address === "string" && URL.canParse(leader)) this.endpoints.prefer(leader);
  }
}

/** Copies plain objects and arrays. Texts, which may be large, are shared. */
function copyOf<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  if (value?.constructor !== Object) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, copyOf(field)]);
  return Object.fromEntries(fields) as Value;
}

/** An answer that names no cluster counts as a node's only if it can be read. */
function unlessStranger({ read }: LoopRequest, outcome: AttemptOutcome): AttemptOutcome {
  if (outcome.kind !== "answer" || outcome.cluster !== undefined) return outcome;
  try {
    read(outcome.body, "");
    return outcome;
  } catch (thrown) {
    return strangersAnswer(CaucusError.from(thrown).message);
  }
}

/**
 * The timeout of the next attempt. Half of the time is kept for other nodes, in case this one hangs. A
 * plain write gets all of it, because a timeout would leave its outcome unknown and rule out a retry.
 */
function shareOf(safety: Safety, remainingMs: number, endpointsLeft: number): number {
  return Math.ceil(safety === "write" || endpointsLeft === 1 ? remainingMs : remainingMs / 2);
}

/** A request about the replicated state. All of those take a timeout. */
export function stateRequest<Answer>(
  safety: Safety,
  route: `${ApiRequest["method"]} ${string}`,
  read: Read<Answer>,
  content: Pick<LoopRequest, "body" | "isLatest" | "query"> = {},
): LoopRequest<Answer> {
  const [method, path] = route.split(" ") as [ApiRequest["method"], string];
  return { safety, method, path, read, tellTimeout: true, ...content };
}
