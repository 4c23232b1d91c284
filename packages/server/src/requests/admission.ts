import { CaucusError } from "@caucus/base";
import type { Standing } from "@caucus/node/internal";
import type { ClientCounts } from "../admission/call-slots.ts";
import type { ProbeLane } from "../admission/probe-lane.ts";
import type { RateLimit, RateLimiter, RateVerdict } from "../admission/rate-limiter.ts";
import type { Ticket } from "../admission/ticket.ts";
import type { Auditor } from "../audit/auditor.ts";
import type { Exporter } from "../metrics/exporter.ts";
import type { ServerConfig } from "../options.ts";
import { type RequestEnd, RequestLog } from "./request-log.ts";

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
  /** Returns the limit, in words, if there is no slot. */
  takeSlot(): string | undefined;
  serve(): void;
  refuse(thrown: unknown): void;
  /** Called instead of `serve` if its client has gone. */
  abandon?(): void;
}

interface AdmissionParts {
  readonly config: ServerConfig;
  readonly lane: ProbeLane;
  readonly rates: RateLimiter;
  readonly auditor: Auditor | undefined;
  readonly metrics: Exporter;
}

/** H28: the way of every request into a node, on HTTP, the relay and the etcd port, and its end. */
export class Admission {
  readonly #parts: AdmissionParts;
  readonly #log: RequestLog;
  #refused = 0;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#log = new RequestLog(parts.config);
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

  /** Takes a request through its turn, guards, rate, credential and slot, and then lets it be served. */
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

  /** Records a request in the metrics, the audit log and the slow log. Only the first call counts. */
  end(ticket: Ticket, end: RequestEnd): void {
    if (ticket.isRecorded) return;
    ticket.isRecorded = true;
    const { audited, call, method, route, series, status } = end;
    const totalMs = performance.now() - ticket.arrivedMs;
    series.add(route, method, status, totalMs / 1_000);
    if (call !== undefined && audited !== undefined) this.#parts.auditor?.ended(call, audited);
    this.#log.ended(ticket, end, totalMs);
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
          .catch((thrown: unknown) => this.#refuse(applicant, thrown));
    } catch (thrown) {
      this.#refuse(applicant, thrown);
    }
  }

  #enter(applicant: Applicant, standing: Standing): void {
    // H94: whatever the request opened now would wait for a `close` that has come already.
    if (!applicant.ticket.isOpen) {
      this.#abandon(applicant);
      return;
    }
    applicant.ticket.standing = standing;
    const limit = applicant.takeSlot();
    if (limit !== undefined) throw this.#overloaded(limit);
    decide(applicant, "admitted");
    applicant.serve();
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
