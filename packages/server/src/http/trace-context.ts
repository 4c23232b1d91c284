import type { FastifyRequest } from "fastify";

/** The fields by which OpenTelemetry links a log line to a trace. */
export type TraceFields = { readonly trace_id: string; readonly span_id: string };

const TRACEPARENT =
  /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-[\da-f]{2}(-|$)/;

/** Reads the header `traceparent`. An invalid one is ignored, as W3C Trace Context demands. */
export function traceFields({ headers }: Pick<FastifyRequest, "headers">): TraceFields | undefined {
  if (headers["traceparent"] === undefined) return undefined;
  const [, version, trace_id, span_id, more] =
    TRACEPARENT.exec(String(headers["traceparent"])) ?? [];
  if (trace_id === undefined || span_id === undefined) return undefined;
  // Only later versions may append fields.
  return version === "00" && more !== "" ? undefined : { trace_id, span_id };
}
