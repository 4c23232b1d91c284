/** The metrics of the HTTP server. */

import type { RoomCounts } from "@caucus/base";
import type { TimeSlices } from "@caucus/node";
import type { FastifyInstance } from "fastify";
import type { Registry } from "prom-client";
import type { MemoryRoom } from "../hooks/memory-room.ts";
import type { RequestLog } from "../hooks/request-log.ts";
import { AnswerSeries } from "./answer-series.ts";
import { counter, counterBy, gauge, gaugeBy, type Labelled, named } from "./series.ts";

/** Unmatched paths share one label, so clients cannot inflate cardinality. */
const NO_ROUTE = "none";

/** The connections, memory and waiting requests of the server at this moment. */
export interface OpenNow {
  readonly connections: HttpConnectionCounts;
  readonly eventClients: number;
  readonly bodies: MemoryRoom;
  readonly answers: MemoryRoom;
  readonly slices: TimeSlices;
}

/** Measures every request of `app`. Call this before the routes are registered. */
export function declareHttpSeries(
  registry: Registry,
  app: FastifyInstance,
  open: () => OpenNow,
  log: RequestLog,
): void {
  const answers = new AnswerSeries(registry);
  const about = named(registry, "caucus_http");
  let misdirected = 0;
  counter(about("host_refused_total", "Requests refused for their Host."), () => misdirected);
  counter(
    about("slow_requests_total", "Requests that took longer than --slow-request-ms."),
    () => log.slow,
  );
  declareOpenSeries(about, open);
  app.addHook("onResponse", (request, reply, done) => {
    const route = request.routeOptions.url ?? NO_ROUTE;
    const { elapsedTime: totalMs, statusCode } = reply;
    if (statusCode === 421) misdirected++;
    answers.add(route, request.method, statusCode, totalMs / 1_000);
    log.answered(request, reply, totalMs);
    done();
  });
}

function declareOpenSeries(about: ReturnType<typeof named>, open: () => OpenNow): void {
  gauge(
    about("event_clients", "WebSockets that receive cluster events."),
    () => open().eventClients,
  );
  gauge(
    about("body_bytes", "Memory used by requests with large bodies."),
    () => open().bodies.bytes,
  );
  counter(
    about("bodies_refused_total", "Requests refused because there was no memory for their body."),
    () => open().bodies.refused,
  );
  gauge(
    about("requests_waiting", "Requests that are waiting for their turn."),
    () => open().slices.waiting,
  );
  counter(
    about(
      "requests_refused_total",
      "Requests refused because they waited too long, or because too many others were waiting.",
    ),
    () => open().slices.refused,
  );
  gauge(
    about("answer_bytes", "Memory used by large responses that clients have not read yet."),
    () => open().answers.bytes,
  );
  counter(
    about(
      "answers_refused_total",
      "Large responses that were refused because there was no memory for them.",
    ),
    () => open().answers.refused,
  );
  counter(
    about(
      "connections_cut_total",
      "Connections closed because their client did not read a response.",
    ),
    () => open().answers.ended,
  );
}

/** Incoming connections; `rooms` returns the counts of each kind. */
export function declareConnectionSeries(
  registry: Registry,
  rooms: () => Readonly<Record<string, RoomCounts>>,
): void {
  const about = named(registry, "caucus_connections");
  const byKind =
    (field: keyof RoomCounts): (() => Labelled) =>
    () =>
      Object.entries(rooms()).map(([kind, counts]) => [kind, counts[field]]);
  gaugeBy(about("open", "Open connections, by kind."), "kind", byKind("open"));
  const open = (...kinds: readonly string[]): number =>
    kinds.reduce((sum, kind) => sum + (rooms()[kind]?.open ?? 0), 0);
  gaugeBy(
    { registry, name: "caucus_http_connections", help: "Open connections of the HTTP port." },
    "protocol",
    () => [
      ["undecided", open("undecided")],
      ["http", open("http", "watching")],
      ["grpc", open("grpc", "peers")],
    ],
  );
  gaugeBy(about("max", "Maximum number of open connections, by kind."), "kind", byKind("max"));
  counterBy(
    about("evicted_total", "Idle connections that were closed to make room for others."),
    "kind",
    byKind("evicted"),
  );
  counterBy(
    about("refused_total", "Connections that were refused because all others were in use."),
    "kind",
    byKind("refused"),
  );
}

export interface HttpConnectionCounts {
  /** Newcomers, whose protocol is not known yet. */
  readonly undecided: RoomCounts;
  readonly http: RoomCounts;
  /** Connections for health checks and metrics that found no place among the clients. */
  readonly watching: RoomCounts;
  /** Connections to the port for health checks. */
  readonly health: RoomCounts;
}
