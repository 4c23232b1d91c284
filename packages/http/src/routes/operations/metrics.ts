import {
  chosenMetricsSchema,
  type MetricsBody,
  metricsSchema,
  prometheusSchema,
} from "@caucus/api";
import type { NodeStatus } from "@caucus/node";
import { PROMETHEUS_TYPE } from "@caucus/server";
import { ofNode, prefers, raftStatus } from "@caucus/server/http";
import type { FastifyReply } from "fastify";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { SharedAnswer } from "../cluster/shared-answer.ts";

export function registerMetricsRoutes(
  app: TypedApp,
  { config, node, server }: RouteContext,
  json: (status: NodeStatus) => MetricsBody,
): void {
  const probe = { access: "metrics", kind: "probe", servedBy: "node" } as const;
  const prometheus = new SharedAnswer(config.slices, () => server.metrics.text());
  app.get(
    "/metrics",
    { ...probe, schema: chosenMetricsSchema },
    async ({ headers, query }, reply) => {
      reply.header("vary", "Accept");
      const format = query.format ?? formatOf(headers.accept ?? "");
      if (format === "prometheus") return sendPrometheus(prometheus, reply);
      return reply.type("application/json; charset=utf-8").send(json(raftStatus(node)));
    },
  );
  // The program `gossip-and-raft` serves its metrics at this path.
  app.post("/api/metrics", ofNode("metrics", metricsSchema), async (_request, reply) =>
    reply.type("application/json; charset=utf-8").send(json(raftStatus(node))),
  );
  app.get("/metrics/prometheus", { ...probe, schema: prometheusSchema }, async (_request, reply) =>
    sendPrometheus(prometheus, reply),
  );
}

/** JSON wins if a client accepts both: some HTTP libraries add `text/plain` to JSON by default. */
function formatOf(accept: string): "json" | "prometheus" {
  if (accept.includes("application/json")) return "json";
  const isText = accept.includes("text/plain") || accept.includes(OPEN_METRICS);
  return isText ? "prometheus" : "json";
}

async function sendPrometheus(
  text: SharedAnswer<string>,
  reply: FastifyReply,
): Promise<FastifyReply> {
  reply.header("vary", "Accept");
  if (prefers(reply.request.headers.accept, OPEN_METRICS, "text/plain"))
    return reply.type(OPEN_METRICS_TYPE).send(openMetricsOf(await text.get()));
  return reply.type(PROMETHEUS_TYPE).send(await text.get());
}

const OPEN_METRICS = "application/openmetrics-text";
const OPEN_METRICS_TYPE: string = `${OPEN_METRICS}; version=1.0.0; charset=utf-8`;

/**
 * Turns the text format of Prometheus into OpenMetrics 1.0. All series keep their names and labels.
 * `prom-client` can write either format but not both, because it renames its counters for this one.
 */
function openMetricsOf(prometheus: string): string {
  const text = prometheus
    .replace(/^# HELP (\w+)_total (.*)\n# TYPE \w+ counter$/gm, "# HELP $1 $2\n# TYPE $1 counter")
    .replace(/^# HELP .*/gm, (line) => line.replaceAll('"', '\\"'))
    .replace(/\n{2,}/g, "\n");
  return `${text}# EOF\n`;
}
