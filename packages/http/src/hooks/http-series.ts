import { CLIENT_FAULT_HEADER } from "@caucus/node";
import type { CallEnd, Server } from "@caucus/server";
import { type HttpRoute, type RouteReply, traceFields } from "@caucus/server/http";

/** Unmatched paths share one label, so clients cannot inflate cardinality. */
const NO_ROUTE = "none";

/** Records a request. By default, an answer without a length counts as a stream. */
export type Measure = (reply: RouteReply, audited?: CallEnd, isStream?: boolean) => void;

export function declareHttpSeries(server: Server, eventClients: () => number): Measure {
  const answers = server.metrics.answers("caucus_http");
  const series = server.metrics.series("caucus_http");
  let misdirected = 0;
  series.counter("host_refused_total", "Requests refused for their Host.", () => misdirected);
  series.gauge("event_clients", "WebSockets that receive cluster events.", eventClients);
  series.gaugeBy("connections", "Open connections of the HTTP port.", "protocol", () => {
    const counts = server.metrics.connections();
    const open = (kind: string): number => counts[kind]?.open ?? 0;
    return [
      ["undecided", open("undecided")],
      ["http", open("http") + open("watching")],
      ["grpc", open("grpc") + open("peers") + open("agents") + open("fleet")],
    ];
  });
  return (reply, audited, isStream = reply.getHeader("content-length") === undefined) => {
    const { request, statusCode } = reply;
    const { context } = request;
    if (statusCode === 421 && context.recorded !== "all") misdirected++;
    const isOfClient = statusCode === 500 && reply.getHeader(CLIENT_FAULT_HEADER) !== undefined;
    const { url } = request.routeOptions;
    context.key ??= (context.route as HttpRoute).keyOf?.(request);
    server.admission.end(context, {
      series: answers,
      route: url ?? NO_ROUTE,
      method: request.method,
      status: isOfClient ? 400 : statusCode,
      audited,
      isDownload: isStream && statusCode === 200 && !isJson(reply),
      trace: traceFields(request),
    });
  };
}

/** A JSON document that is sent in chunks is only a large answer: its client waits for the end. */
function isJson(reply: RouteReply): boolean {
  return String(reply.getHeader("content-type")).startsWith("application/json");
}
