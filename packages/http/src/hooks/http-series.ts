import { CLIENT_FAULT_HEADER } from "@caucus/node/internal";
import type { Server } from "@caucus/server";
import type { RouteReply, RouteRequest } from "@caucus/server/internal/http";
import type { RequestLog } from "./request-log.ts";

/** Unmatched paths share one label, so clients cannot inflate cardinality. */
const NO_ROUTE = "none";

/** Returns what measures a request that has been answered. */
export function declareHttpSeries(
  server: Server,
  log: RequestLog,
  eventClients: () => number,
): (request: RouteRequest, reply: RouteReply) => void {
  const answers = server.metrics.answers("caucus_http");
  const series = server.metrics.series("caucus_http");
  let misdirected = 0;
  series.counter("host_refused_total", "Requests refused for their Host.", () => misdirected);
  series.counter(
    "slow_requests_total",
    "Requests that took longer than --slow-request-ms.",
    () => log.slow,
  );
  series.gauge("event_clients", "WebSockets that receive cluster events.", eventClients);
  series.gaugeBy("connections", "Open connections of the HTTP port.", "protocol", () => {
    const counts = server.metrics.connections();
    const open = (kind: string): number => counts[kind]?.open ?? 0;
    return [
      ["undecided", open("undecided")],
      ["http", open("http") + open("watching")],
      ["grpc", open("grpc") + open("peers") + open("agents")],
    ];
  });
  return (request, reply) => {
    const route = request.routeOptions.url ?? NO_ROUTE;
    const { elapsedTime: totalMs, statusCode } = reply;
    if (statusCode === 421) misdirected++;
    const isOfClient = statusCode === 500 && reply.getHeader(CLIENT_FAULT_HEADER) !== undefined;
    answers.add(route, request.method, isOfClient ? 400 : statusCode, totalMs / 1_000);
    log.answered(request, reply, totalMs);
  };
}
