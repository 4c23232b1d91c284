import { type LogFields, TokenBucket } from "@caucus/base";
import { UNFINISHED } from "@caucus/node";
import type { CallEnd } from "../audit/auditor.ts";
import type { RequestContext } from "../context/request-context.ts";
import { SLOW_REQUEST_MS } from "../defaults.ts";
import { clientAddress } from "../limits/client-network.ts";
import type { AnswerSeries } from "../metrics/answer-series.ts";
import type { ServerConfig } from "../options.ts";

/** How a request has ended. */
export interface RequestEnd {
  readonly series: AnswerSeries;
  readonly route: string;
  readonly method: string;
  /** As HTTP would say it. */
  readonly status: number;
  readonly audited: CallEnd | undefined;
  /** Like a wait or a stream, a download lasts as long as its client likes, so it is never slow. */
  readonly isDownload: boolean;
  readonly trace?: LogFields | undefined;
}

/** An overloaded node has thousands of slow requests, and must not spend its time on logging them. */
const SLOW_LINES = { perSecond: 2, burst: 20 };

/** A write can reach the log so soon that it seems to have got there before its turn. */
const ROUNDING_MS = 10;

/** Logs slow requests and, at level debug, those that belong to a trace. Never a key or a value. */
export class RequestLog {
  readonly #config: ServerConfig;
  readonly #lines = new TokenBucket(SLOW_LINES, () => performance.now());
  #slow = 0;
  #omitted = 0;

  constructor(config: ServerConfig) {
    this.#config = config;
  }

  /** The number of slow requests, whether they were logged or not. */
  get slow(): number {
    return this.#slow;
  }

  ended(context: RequestContext, end: RequestEnd, totalMs: number, isMeantToLast: boolean): void {
    const { logger, slowRequestMs = SLOW_REQUEST_MS } = this.#config;
    if (totalMs >= slowRequestMs && !isMeantToLast) {
      this.#slow += 1;
      if (!this.#lines.spendIfCovered(1)) {
        this.#omitted += 1;
        return;
      }
      const omitted = this.#omitted || undefined;
      logger.warn("slow request", { ...this.#describe(context, end, totalMs), omitted });
      this.#omitted = 0;
    } else if (end.trace !== undefined) {
      logger.debug("request", this.#describe(context, end, totalMs));
    }
  }

  #describe(
    context: RequestContext,
    { method, route, status, trace }: RequestEnd,
    totalMs: number,
  ): LogFields {
    const stages = Object.entries(this.#stages(context, totalMs));
    const otherMs = stages.reduce((leftMs, [, stageMs]) => leftMs - stageMs, totalMs);
    const times = [["totalMs", totalMs] as const, ...stages, ["otherMs", otherMs] as const];
    const user = context.call?.caller?.permissions?.user;
    return {
      route: `${method} ${route}`,
      status,
      client: clientAddress(context.connection.remoteAddress),
      ...(user === undefined ? {} : { user }),
      ...Object.fromEntries(times.map(([name, timeMs]) => [name, Math.max(0, Math.round(timeMs))])),
      ...trace,
    };
  }

  #stages(
    { confirmMs, logIndex, turnMs }: RequestContext,
    totalMs: number,
  ): Record<string, number> {
    if (logIndex === 0) {
      return { queueMs: turnMs, quorumMs: confirmMs === UNFINISHED ? totalMs - turnMs : confirmMs };
    }
    const index = logIndex === UNFINISHED ? undefined : logIndex;
    const entry = this.#config.metrics?.stages(index, totalMs - turnMs + ROUNDING_MS);
    // A write that has failed without reaching the log has waited for a leader all the time.
    if (entry === undefined) return { queueMs: index === undefined ? totalMs : turnMs };
    const { ageMs, ...stages } = entry;
    return { queueMs: totalMs - ageMs, ...stages };
  }
}
