import { CaucusError, Ceiling, lastingRequestsMax } from "@caucus/base";
import { type Caller, type MemberApi, type Standing, standingOf } from "@caucus/node";
import type { Auditor } from "../audit/auditor.ts";
import type { RequestContext } from "../context/request-context.ts";
import { isAgentsOwn, isRated, isThrottled, type RouteKind } from "../context/route.ts";
import type { RouteReply } from "../http/exchange.ts";
import type { CallPlaces } from "../limits/call-places.ts";
import type { ProbeLane } from "../limits/probe-lane.ts";
import type { RateLimiter } from "../limits/rate-limiter.ts";
import type { Exporter } from "../metrics/exporter.ts";
import type { ServerConfig } from "../options.ts";
import { type RequestEnd, RequestLog } from "./request-log.ts";
import { Throttles } from "./throttles.ts";
import { Traffic } from "./traffic.ts";

/** One request, with its protocol's part of each step of admission. A step refuses it by throwing. */
export interface Applicant {
  readonly context: RequestContext;
  /** Counts the calls of its port that wait for admission. HTTP/1 has at most one for each connection. */
  readonly backlog?: CallPlaces;
  /** The checks that need no credential. Returns false if one of them has responded. */
  screen(): boolean;
  /** Its headers tell the client what it has left of its rate. */
  readonly reply?: Pick<RouteReply, "header">;
  /** Asked on a node with a secret, unless the route is public. Undefined if it needs no credential. */
  authenticate(): Caller | undefined | Promise<Caller>;
  /** For an agent, whose callers know nothing of their permissions. */
  standing?(): Standing | Promise<Standing> | undefined;
  /** Returns the limit, in words, if there is no slot. */
  takeSlot(): string | undefined;
  serve(): void;
  refuse(thrown: unknown): void;
  /** Called instead of `serve` if its client has gone. */
  abandon?(): void;
}

interface AdmissionParts {
  readonly config: ServerConfig;
  readonly service: Pick<MemberApi, "throttles">;
  readonly anybody: Caller | undefined;
  readonly lane: ProbeLane;
  readonly rates: RateLimiter;
  readonly auditor: Auditor | undefined;
  readonly metrics: Exporter;
}

/** H28: the way of every request into a node, on HTTP, the relay and the etcd port, and its end. */
export class Admission {
  readonly traffic: Traffic = new Traffic();
  readonly #throttles: Throttles;
  readonly #parts: AdmissionParts;
  readonly #log: RequestLog;
  #refused = 0;
  readonly #lastingCeiling = new Ceiling();

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#log = new RequestLog(parts.config);
    this.#throttles = new Throttles(() => parts.service.throttles());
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
    const { context } = applicant;
    const { config, lane } = this.#parts;
    const backlog = backlogOf(applicant);
    const begin = (): void => this.#begin(applicant);
    if (context.route.kind === "probe" && lane.mayPass(context.connection))
      config.slices.run("watching", begin);
    else if (backlog?.hasRoom(context) === false) {
      const limit = `${backlog.max} calls may wait for their turn, and one address seven eighths of them`;
      refuse(applicant, this.#overloaded(limit));
    } else config.slices.runFor(context, "arriving", begin);
    if (context.stage !== "new") return;
    context.stage = "queued";
    backlog?.add(context);
  }

  /**
   * Counts a further message of a stream like a request of this kind. A refusal does not wait, so that the
   * renewals behind it go on. Returns that of a throttle.
   * @throws CaucusError `rate_limited` beyond the rate of its address or user
   */
  admitMessage(context: RequestContext, kind: RouteKind): CaucusError | undefined {
    const { caller, connection, entrance } = context;
    const limit = kind === "renewal" ? undefined : entrance.rateLimit;
    const refusal = limit && this.#parts.rates.count(connection.remoteAddress, limit).refusal;
    if (refusal !== undefined) throw refusal;
    caller.countRequest();
    const opens = kind === "stream" || kind === "wait";
    return opens ? this.#throttles.judge(context.callerName) : undefined;
  }

  /** H241: delays a request if its caller is throttled, once. `next` gets its refusal, if there is one. */
  throttle(context: RequestContext, next: (refusal?: CaucusError) => void): void {
    const isDue = context.throttledMs === undefined;
    const pacer = isDue
      ? this.#throttles.pacerOf(context.callerName, context.arrivedMs)
      : undefined;
    if (pacer === undefined) {
      next();
      return;
    }
    const sinceMs = performance.now();
    pacer.pace((refusal) => {
      context.throttledMs = performance.now() - sinceMs;
      next(refusal);
    });
  }

  /** Counts a request as an open watch in `caucus top`, until it is closed. */
  countAsWatch(context: RequestContext): void {
    context.onClose(this.traffic.openWatch(context.callerName, context.key).close);
  }

  /** Records a request in the metrics, the traffic, the audit log and the slow log. Only the first call counts. */
  end(context: RequestContext, end: RequestEnd): void {
    if (context.recorded === "all") return;
    const { audited, method, route, series, status } = end;
    const nowMs = performance.now();
    // A delay that an operator has asked for must not look like a slow member.
    const totalMs = nowMs - context.arrivedMs - (context.throttledMs ?? 0);
    const isMeantToLast = context.isLasting || end.isDownload;
    const isError = status >= 400 && status !== 404;
    if (context.recorded === "nothing")
      this.traffic.count(context, isMeantToLast ? 0 : totalMs, isError, nowMs);
    context.recorded = "all";
    series.add(route, method, status, totalMs / 1_000);
    if (context.call && audited) this.#parts.auditor?.ended(context.call, audited);
    this.#log.ended(context, end, totalMs, isMeantToLast);
  }

  /** Counts a request whose client has left before its response. It has loaded the node all the same. */
  left(context: RequestContext): void {
    if (context.recorded !== "nothing") return;
    context.recorded = "traffic";
    const isMeantToLast = context.isLasting && context.stage !== "refused";
    const timeMs = performance.now() - context.arrivedMs - (context.throttledMs ?? 0);
    this.traffic.count(context, isMeantToLast ? 0 : timeMs, !isMeantToLast);
  }

  #begin(applicant: Applicant): void {
    const { context } = applicant;
    const { config, rates } = this.#parts;
    const { rateLimit } = context.entrance;
    context.turnMs = Math.floor(config.slices.waitedMs);
    // A caller that repeats what is refused anyway, such as a revoked token, can be slowed down too. It
    // keeps its own error, after which a client signs in again or asks another member.
    const fail = (thrown: unknown): void => this.#paced(context, () => refuse(applicant, thrown));
    try {
      if (!context.isOpen || !applicant.screen()) {
        abandon(applicant);
        return;
      }
      if (rateLimit !== undefined && isRated(context.route)) {
        const verdict = rates.count(context.connection.remoteAddress, rateLimit);
        applicant.reply
          ?.header("x-ratelimit-limit", rateLimit.max)
          .header("x-ratelimit-remaining", verdict.remaining)
          .header("x-ratelimit-reset", verdict.resetSeconds);
        if (verdict.refusal !== undefined) throw verdict.refusal;
      }
      const standing = this.#identify(applicant);
      const enter = (found: Standing): void => {
        context.standing = found;
        this.#paced(context, (refusal) => this.#enter(applicant, refusal));
      };
      if (typeof standing === "string") enter(standing);
      else standing.then(enter, fail);
    } catch (thrown) {
      fail(thrown);
    }
  }

  #identify(applicant: Applicant): Standing | Promise<Standing> {
    const { context } = applicant;
    const { anybody } = this.#parts;
    const accept = (caller: Caller | undefined): Standing | Promise<Standing> => {
      if (caller !== undefined) context.caller = caller;
      if (anybody !== undefined) return "user";
      return applicant.standing?.() ?? (caller ? standingOf(caller) : "stranger");
    };
    if (anybody === undefined && context.route.access === "public") return "stranger";
    const caller = anybody ?? applicant.authenticate();
    return caller instanceof Promise ? caller.then(accept) : accept(caller);
  }

  #paced(context: RequestContext, next: (refusal?: CaucusError) => void): void {
    if (isThrottled(context.route) && context.isOpen) this.throttle(context, next);
    else next();
  }

  #enter(applicant: Applicant, refusal: CaucusError | undefined): void {
    const { context } = applicant;
    // H94: whatever the request opened now would wait for a `close` that has come already.
    if (!context.isOpen) {
      abandon(applicant);
      return;
    }
    try {
      if (refusal !== undefined) throw refusal;
      const limit = applicant.takeSlot();
      if (limit !== undefined) throw this.#overloaded(limit);
      if (context.isLasting) this.#follow(context);
      decide(applicant, "admitted");
      applicant.serve();
    } catch (thrown) {
      refuse(applicant, thrown);
    }
  }

  /** A wait checks its permissions again when it ends, and may be a write. */
  #follow(context: RequestContext): void {
    if (isThrottled(context.route)) this.#limitLasting(context.entrance.server.lasting.size);
    context.endWithConnection();
    if (context.isWaiting) this.countAsWatch(context);
    else if (context.call !== undefined) {
      try {
        context.endWithout(context.call.required, true);
      } catch (thrown) {
        // A browser does not show its page the response to a failed handshake.
        if (!context.transport.carriesMessages) throw thrown;
        context.end(CaucusError.from(thrown));
      }
    }
  }

  #limitLasting(open: number): void {
    const max = this.#lastingCeiling.forNext(open, lastingRequestsMax());
    if (open >= max) {
      const limit = `${max} streams and waiting requests may be open now with this node's memory_mb; use another node, or give this one more memory`;
      throw this.#overloaded(limit, "memory_limit");
    }
  }

  #overloaded(limit: string, reason?: "memory_limit"): CaucusError {
    this.#refused++;
    return CaucusError.overloaded(limit, { outcome: "not_applied", reason });
  }
}

function backlogOf({ backlog, context }: Applicant): CallPlaces | undefined {
  return isAgentsOwn(context.route) ? undefined : backlog;
}

function abandon(applicant: Applicant): void {
  decide(applicant, "refused");
  applicant.abandon?.();
}

function refuse(applicant: Applicant, thrown: unknown): void {
  decide(applicant, "refused");
  applicant.refuse(thrown);
}

function decide(applicant: Applicant, stage: "admitted" | "refused"): void {
  const { context } = applicant;
  if (context.stage === "queued") backlogOf(applicant)?.remove(context);
  context.stage = stage;
}
