/** E13: the series of etcd's gRPC server. As there, calls through the gateway count too. */
import type { Sample, Server } from "@caucus/server";
import type { CallCounts } from "../calls/call-counts.ts";
import type { Method } from "../calls/method.ts";
import { CODES, goName } from "../calls/status.ts";

const TYPES = {
  unary: "unary",
  server_streaming: "server_stream",
  client_streaming: "client_stream",
  bidi_streaming: "bidi_stream",
} as const;

const CODE_NAMES: readonly (readonly [name: string, code: number])[] = [
  ["OK", 0],
  ...Object.entries(CODES).map(([kind, code]) => [goName(kind), code] as const),
];

export function declareGrpcSeries({ metrics }: Server, counts: CallCounts): void {
  const series = metrics.series("grpc_server");
  series.table("started_total", "counter", "Calls that have begun.", () =>
    counts.all().map(([method, { started }]) => ({ labels: labelsOf(method), value: started })),
  );
  // Every code is there from 0 on, or a rate would miss its first call.
  series.table("handled_total", "counter", "Calls that have ended, by their code.", () =>
    counts.all().flatMap(([method, { ended }]) =>
      CODE_NAMES.map(([name, code]) => ({
        labels: { ...labelsOf(method), grpc_code: name },
        value: ended[code] ?? 0,
      })),
    ),
  );
  series.table(
    "handling_seconds",
    "histogram",
    "Time from the start of a call to its end.",
    async () => {
      const methods = new Map(counts.all().map(([method]) => [method.route, method]));
      const sums = new Map<string, Sample>();
      for (const line of await metrics.series("caucus_etcd").samples("request_duration_seconds")) {
        const { le, route } = line.labels;
        const [method, id] = [methods.get(String(route)), `${route}${line.suffix}${le}`];
        // etcd's alerts would take a lock that others hold for a slow member.
        if (method === undefined || method.kind === "wait") continue;
        const labels = { ...labelsOf(method), ...(le !== undefined && { le }) };
        sums.set(id, { ...line, labels, value: line.value + (sums.get(id)?.value ?? 0) });
      }
      return [...sums.values()];
    },
  );
}

function labelsOf({ about: { methodKind, name, parent } }: Method): Sample["labels"] {
  return { grpc_type: TYPES[methodKind], grpc_service: parent.typeName, grpc_method: name };
}
