/**
 * Tries the endpoints in turn until one answers or the deadline passes. When a node does not forward,
 * the loop asks it for the leader, and adds the leader to the endpoints.
 */
import { CaucusError } from "@caucus/base";
import { fieldOf, type Read } from "../answers/json.ts";
import { type CallOptions, type ClientConfig, timeoutOf } from "../client-config.ts";
import { type ApiRequest, attempt, otherCluster } from "./attempt.ts";
import { Endpoints } from "./endpoints.ts";
import { Failures, isPassing, type Safety, withOutcome } from "./failures.ts";
import { abortError, pause } from "./scope.ts";

export interface LoopRequest<Answer = unknown> extends ApiRequest {
  readonly safety: Safety;
  readonly read: Read<Answer>;
}

/** An answer, and the `performance.now()` at which the request that got it was sent. */
export interface Timed<Answer> {
  readonly answer: Answer;
  readonly sentMs: number;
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
 * unless it hangs.
 */
const LEADER_MS_MAX = 1_000;

const CLUSTER: ApiRequest = { method: "GET", path: "/api/cluster" };

export class RequestLoop {
  readonly config: ClientConfig;
  readonly endpoints: Endpoints;
  #cluster: string | undefined;
  #seenRevision = 0;

  constructor(config: ClientConfig) {
    this.config = config;
    this.endpoints = new Endpoints(config.endpoints);
    this.#cluster = config.cluster;
  }

  /** The cluster whose data this client has seen. It accepts no answer from any other. */
  get cluster(): string | undefined {
    return this.#cluster;
  }

  /** The latest revision that any answer or message has named. */
  get seenRevision(): number {
    return this.#seenRevision;
  }

  noteRevision(json: unknown): void {
    const revision = fieldOf(json, "revision");
    if (typeof revision === "number") this.#seenRevision = Math.max(this.#seenRevision, revision);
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
    const { config, endpoints } = this;
    const { safety } = request;
    const { signal } = call;
    const timeoutMs = timeoutOf(config, call);
    const deadlineMs = performance.now() + timeoutMs;
    const furtherMs =
      safety === "read" ? FURTHER_READ_MS_MIN : Math.min(FURTHER_WRITE_MS_MIN, timeoutMs / 4);
    const failures = new Failures(safety);
    for (let round = 0; ; round++) {
      const tried = new Set<string>();
      let isAllForeign = true;
      for (let left = endpoints.without(tried); left.length > 0; left = endpoints.without(tried)) {
        const endpoint = left[0] as string;
        const sentMs = performance.now();
        const remainingMs = deadlineMs - sentMs;
        if (signal?.aborted) throw failures.final(abortError(signal));
        if (remainingMs <= (failures.last ? furtherMs : 0)) throw failures.timeIsOver(timeoutMs);
        // The endpoints share the time, so that a node that hangs does not use it all up. A plain
        // write gets all of it, because a timeout would leave its outcome unknown.
        const shareMs = Math.ceil(safety === "write" ? remainingMs : remainingMs / left.length);
        const options = { ...config, cluster: this.#cluster, timeoutMs: shareMs, signal };
        const outcome = await attempt(endpoint, request, options);
        if (outcome.kind === "answer")
          return { answer: this.#accept(request, endpoint, outcome), sentMs };
        tried.add(endpoint);
        isAllForeign &&= outcome.kind === "foreign";
        const isFaulty = outcome.kind !== "refused" || isPassing(outcome.error);
        if (isFaulty && !signal?.aborted) endpoints.avoid(endpoint);
        failures.add(endpoint, outcome);
        if (outcome.error.code === "not_leader")
          await this.#learnLeader(endpoint, deadlineMs, signal);
      }
      if (signal?.aborted) throw failures.final(abortError(signal));
      if (isAllForeign) throw failures.final(failures.last as CaucusError);
      const pauseMs = Math.max(
        this.pauseMs(round),
        (failures.last?.retryAfterSeconds ?? 0) * 1_000,
      );
      if (performance.now() + pauseMs + furtherMs >= deadlineMs)
        throw failures.timeIsOver(timeoutMs);
      await pause(pauseMs, signal);
    }
  }

  /**
   * The first answer decides which cluster this client works with. Other requests may already be on
   * their way by then, so each answer is checked.
   */
  #accept<Answer>(
    { read, safety }: LoopRequest<Answer>,
    endpoint: string,
    { body, cluster }: { readonly body: unknown; readonly cluster: string | undefined },
  ): Answer {
    this.#cluster ??= cluster;
    try {
      if (cluster && this.#cluster && cluster !== this.#cluster) {
        throw otherCluster(endpoint, cluster, this.#cluster);
      }
      this.noteRevision(body);
      return read(body, "");
    } catch (thrown) {
      throw safety === "read" ? thrown : withOutcome(CaucusError.from(thrown), "unknown");
    }
  }

  /** Asks a node for the leader, which becomes the next endpoint to try. */
  async #learnLeader(endpoint: string, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    const timeoutMs = Math.min(deadlineMs - performance.now(), LEADER_MS_MAX);
    const options = { ...this.config, cluster: this.#cluster, timeoutMs, signal };
    const outcome = await attempt(endpoint, CLUSTER, options);
    const body = outcome.kind === "answer" ? outcome.body : undefined;
    const address = fieldOf(fieldOf(body, "leader"), "api_addr");
    const leader = `${new URL(endpoint).protocol}//${String(address)}`;
    if (typeof address === "string" && URL.canParse(leader)) this.endpoints.prefer(leader);
  }
}

/** A request about the replicated state. All of those take a timeout. */
export function stateRequest<Answer>(
  safety: Safety,
  route: `${ApiRequest["method"]} ${string}`,
  read: Read<Answer>,
  content: Pick<ApiRequest, "body" | "query"> = {},
): LoopRequest<Answer> {
  const [method, path] = route.split(" ") as [ApiRequest["method"], string];
  return { safety, method, path, read, tellTimeout: true, ...content };
}
