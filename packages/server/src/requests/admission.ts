import { CaucusError } from "@caucus/base";
import type { MemberApi, Standing } from "@caucus/node/internal";
import type { ClientCounts } from "../admission/call-slots.ts";
import type { ProbeLane } from "../admission/probe-lane.ts";
import type { RateLimit, RateLimiter, RateVerdict } from "../admission/rate-limiter.ts";
import type { Ticket } from "../admission/ticket.ts";
import type { Auditor } from "../audit/auditor.ts";
import type { Exporter } from "../metrics/exporter.ts";
import type { ServerConfig } from "../options.ts";
import { type RequestEnd, RequestLog } from "./request-log.ts";
import { type Pacer, Throttles } from "./throttles.ts";
import { Traffic } from "./traffic.ts";

/** One request, with its protocol's part of each step of admission. A step refuses it by throwing. */
export interface Applicant {
  readonly ticket: Ticket;
  readonly isProbe: boolean;
  /** Counts the calls of its port that wait for admission. HTTP/1 has at most one for each connection. */
  readonly backlog?: ClientCounts;
  readonly rateLimit: RateLimit | undefined;
  /** The checks that need no credential. Returns false if one of them has answered. */
  screen(): boolean;
  tellRate?(limit: RateLimit, verdict: RateVerdict): void;
  /** Returns a promise only if it has to wait. */
  authenticate(): Standing | Promise<Standing>;
  /** H241: whether it keeps a lease alive or operates the cluster. Asked only if its caller is throttled. */
  isNeverThrottled?(): boolean;
  /** Returns the limit, in words, if there is no slot. */
  takeSlot(): string | undefined;
  serve(): void;
  refuse(thrown: unknown): void;
  /** Called instead of `serve` if its client has gone. */
  abandon?(): void;
}

interface AdmissionParts {
  readonly config: ServerConfig;
  readonly member: MemberApi;
  readonly lane: ProbeLane;
  readonly rates: RateLimiter;
  readonly auditor: Auditor | undefined;
  readonly metrics: Exporter;
}

/** H28: the way of every request into a node, on HTTP, the relay and the etcd port, and its end. */
export class Admission {
  readonly traffic: Traffic = new Traffic();
  readonly throttles: Throttles;
  readonly #parts: AdmissionParts;
  readonly #log: RequestLog;
  #refused = 0;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#log = new RequestLog(parts.config);
    this.throttles = new Throttles(() => parts.member.throttles());
    if (parts.config.metrics) parts.config.metrics.traffic = (query) => this.traffic.report(query);
    const series = parts.metrics.series("caucus_http");
    series.counter(
      "requests_refused_total",
      "Requests refused because too many others were open, or were waiting for their turn.",
      () => this.#refused,
    );
    series.counter(
      "slow_requests_total",
      "Requests that took longer than --slow-request-ms.",
      () => this.#log.slow,
    );
  }

  /** Takes a request through its turn, guards, rate, credential, throttle and slot, and then lets it be served. */
  admit(applicant: Applicant): void {
    const { backlog, isProbe, ticket } = applicant;
    const { config, lane } = this.#parts;
    const begin = (): void => this.#begin(applicant);
    if (isProbe && lane.mayPass(ticket.connection)) config.slices.run("watching", begin);
    else if (backlog?.isFull(ticket.client) === true) {
      const limit = `${backlog.max} calls may wait for their turn, and one address seven eighths of them`;
      this.#refuse(applicant, this.#overloaded(limit));
    } else config.slices.start(ticket, begin);
    if (ticket.stage !== "new") return;
    ticket.stage = "queued";
    backlog?.add(ticket.client, 1);
  }

  /** Records a request in the metrics, the traffic, the audit log and the slow log. Only the first call counts. */
  end(ticket: Ticket, end: RequestEnd): void {
    if (ticket.isRecorded) return;
    ticket.isRecorded = true;
    const { audited, call, method, route, series, status } = end;
    const nowMs = performance.now();
    // A delay that an operator has asked for must not look like a slow member.
    const totalMs = nowMs - ticket.arrivedMs - (ticket.throttledMs ?? 0);
    if (!ticket.hasLeft)
      this.traffic.count(
        ticket,
        end.isMeantToLast ? 0 : totalMs,
        status >= 400 && status !== 404,
        nowMs,
      );
    series.add(route, method, status, totalMs / 1_000);
    if (call !== undefined && audited !== undefined) this.#parts.auditor?.ended(call, audited);
    this.#log.ended(ticket, end, totalMs);
  }

  /** Counts a request whose client has left before its answer. It has loaded the node all the same. */
  left(ticket: Ticket, isMeantToLast: boolean): void {
    if (ticket.isRecorded || ticket.hasLeft) return;
    ticket.hasLeft = true;
    const timeMs = performance.now() - ticket.arrivedMs - (ticket.throttledMs ?? 0);
    this.traffic.count(ticket, isMeantToLast ? 0 : timeMs, !isMeantToLast);
  }

  #begin(applicant: Applicant): void {
    const { rateLimit, ticket } = applicant;
    const { config, rates } = this.#parts;
    ticket.turnMs = Math.floor(config.slices.waitedMs);
    try {
      if (!ticket.isOpen || !applicant.screen()) {
        this.#abandon(applicant);
        return;
      }
      if (rateLimit !== undefined) {
        const verdict = rates.count(ticket.connection.remoteAddress, rateLimit);
        applicant.tellRate?.(rateLimit, verdict);
        if (verdict.refusal !== undefined) throw verdict.refusal;
      }
      const standing = applicant.authenticate();
      if (typeof standing === "string") this.#enter(applicant, standing);
      else
        standing
          .then((found) => this.#enter(applicant, found))
          .catch((thrown: unknown) => this.#refusePaced(applicant, thrown));
    } catch (thrown) {
      this.#refusePaced(applicant, thrown);
    }
  }

  #enter(applicant: Applicant, standing: Standing): void {
    // H94: whatever the request opened now would wait for a `close` that has come already.
    if (!applicant.ticket.isOpen) {
      this.#abandon(applicant);
      return;
    }
    applicant.ticket.standing = standing;
    const pacer = this.#pacerOf(applicant);
    if (pacer !== undefined) {
      this.#pace(applicant, pacer, (refusal) =>
        refusal ? this.#refuse(applicant, refusal) : this.#enter(applicant, standing),
      );
      return;
    }
    const limit = applicant.takeSlot();
    if (limit !== undefined) throw this.#overloaded(limit);
    decide(applicant, "admitted");
    applicant.serve();
  }

  #pacerOf(applicant: Applicant): Pacer | undefined {
    const { isProbe, ticket } = applicant;
    if (isProbe || ticket.throttledMs !== undefined) return undefined;
    const pacer = this.throttles.pacerOf(ticket.caller, ticket.arrivedMs);
    return pacer && applicant.isNeverThrottled?.() !== true ? pacer : undefined;
  }

  #pace(applicant: Applicant, pacer: Pacer, next: (refusal?: CaucusError) => void): void {
    const sinceMs = performance.now();
    pacer.pace((refusal) => {
      applicant.ticket.throttledMs = performance.now() - sinceMs;
      try {
        next(refusal);
      } catch (thrown) {
        this.#refuse(applicant, thrown);
      }
    });
  }

  /** A caller that repeats what is refused anyway, such as a revoked token, can be slowed down too. */
  #refusePaced(applicant: Applicant, thrown: unknown): void {
    const pacer = this.#pacerOf(applicant);
    // It keeps its own error, after which a client signs in again or asks another member.
    if (pacer === undefined) this.#refuse(applicant, thrown);
    else this.#pace(applicant, pacer, () => this.#refuse(applicant, thrown));
  }

  #abandon(applicant: Applicant): void {
    decide(applicant, "refused");
    applicant.abandon?.();
  }

  #refuse(applicant: Applicant, thrown: unknown): void {
    decide(applicant, "refused");
    applicant.refuse(thrown);
  }

  #overloaded(limit: string): CaucusError {
    this.#refused++;
    return CaucusError.overloaded(limit, { outcome: "not_applied" });
  }
}

function decide({ backlog, ticket }: Applicant, stage: "admitted" | "refused"): void {
  if (ticket.stage === "queued") backlog?.add(ticket.client, -1);
  ticket.stage = stage;
}
