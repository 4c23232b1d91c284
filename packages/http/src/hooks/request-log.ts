import { type LogFields, TokenBucket } from "@caucus/base";
import { UNFINISHED } from "@caucus/node";
import { clientAddress } from "@caucus/server";
import { type RouteReply, type RouteRequest, traceFields } from "@caucus/server/internal/http";
import type { FastifyInstance } from "fastify";
import type { HttpServerConfig } from "../options.ts";

/** An overloaded node has thousands of slow requests, and must not spend its time on logging them. */
const SLOW_LINES = { perSecond: 2, burst: 20 };

/** A write can reach the log so soon that it seems to have got there before its turn. */
const ROUNDING_MS = 10;

/** Logs slow requests and, at level debug, those that belong to a trace. Never a key or a value. */
export class RequestLog {
  readonly #config: HttpServerConfig;
  readonly #lines = new TokenBucket(SLOW_LINES, () => performance.now());
  #slow = 0;
  #omitted = 0;

  constructor(app: FastifyInstance, config: HttpServerConfig) {
    this.#config = config;
    for (const field of ["logIndex", "confirmMs", "turnMs"]) app.decorateRequest(field, 0);
  }

  /** The number of slow requests, whether they were logged or not. */
  get slow(): number {
    return this.#slow;
  }

  answered(request: RouteRequest, reply: RouteReply, totalMs: number): void {
    const { logger, logLevel, slowRequestMs } = this.#config;
    if (totalMs >= slowRequestMs && !isMeantToLast(request, reply)) {
      this.#slow += 1;
      if (!this.#lines.spendIfCovered(1)) {
        this.#omitted += 1;
        return;
      }
      const omitted = this.#omitted || undefined;
      logger.warn("slow request", { ...this.#describe(request, reply, totalMs), omitted });
      this.#omitted = 0;
    } else if (logLevel?.current === "debug" && traceFields(request) !== undefined) {
      logger.debug("request", this.#describe(request, reply, totalMs));
    }
  }

  #describe(request: RouteRequest, reply: RouteReply, totalMs: number): LogFields {
    const stages = Object.entries(this.#stages(request, totalMs));
    const otherMs = stages.reduce((leftMs, [, stageMs]) => leftMs - stageMs, totalMs);
    const times = [["totalMs", totalMs] as const, ...stages, ["otherMs", otherMs] as const];
    return {
      route: `${request.method} ${request.routeOptions.url ?? "?"}`,
      status: reply.statusCode,
      client: clientAddress(request.raw.socket.remoteAddress),
      ...Object.fromEntries(times.map(([name, timeMs]) => [name, Math.max(0, Math.round(timeMs))])),
      ...traceFields(request),
    };
  }

  #stages({ confirmMs, logIndex, turnMs }: RouteRequest, totalMs: number): Record<string, number> {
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

/** Long polls and streams last as long as their clients like. */
function isMeantToLast({ query, ws }: RouteRequest, reply: RouteReply): boolean {
  const isStream = reply.statusCode === 200 && reply.getHeader("content-length") === undefined;
  return ws || isStream || "wait" in Object(query) || "index" in Object(query);
}
