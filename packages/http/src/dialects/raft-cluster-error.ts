/**
 * In `raft-cluster`, the body of every error is {"error": text}. The original program always sends
 * it with HTTP 500. Here the status comes from our shared table, and a failed write also has an
 * `outcome`.
 */
import { CaucusError } from "@caucus/base";
import type { NodeInspection } from "@caucus/node";
import {
  fastifyErrorCode,
  leaderLabel,
  type Problem,
  problemOfThrown,
  statusOf,
} from "@caucus/server/http";
import type {
  FastifyInstance,
  FastifyReply,
  FastifyRequest,
  FastifySchemaValidationError,
} from "fastify";
import { formatSchemaErrors } from "../errors/schema-error.ts";
import { dialectPrefix } from "../schemas/dialect-names.ts";

/** The error texts of `raft-cluster`, by the last segment of the route. */
const FAILURES: ReadonlyMap<string, string> = new Map([
  ["get", "Failed to read"],
  ["set", "Failed to write"],
  ["delete", "Failed to delete"],
  ["batch_write", "Failed to batch write"],
  ["txn", "Failed to execute transaction"],
  ["getset", "Failed to getset"],
  ["prefix", "Failed to scan prefix"],
  ["join", "Failed to join cluster"],
  ["leave", "Failed to leave cluster"],
  ["members", "Failed to get members"],
  ["trigger_snapshot", "Failed to trigger snapshot"],
  ["snapshot_status", "Failed to get snapshot status"],
  ["purge_log", "Failed to purge log"],
]);

/**
 * Refuses a request for a path of this dialect: any path under its prefix, or a root path that no
 * other API has. Returns undefined for other paths.
 */
export function refuseRaftClusterPath(
  path: string,
  { detail, status }: Problem,
  reply: FastifyReply,
): FastifyReply | undefined {
  const isBelowPrefix = `${path}/`.startsWith(`${dialectPrefix("raft-cluster")}/`);
  const isOwn = isBelowPrefix || (path !== "/members" && FAILURES.has(path.slice(1)));
  return isOwn ? reply.code(status).send({ error: detail }) : undefined;
}

/** Formats the errors of all routes in this scope as `raft-cluster` does. */
export function formatErrors(app: FastifyInstance, node: NodeInspection): void {
  app.setSchemaErrorFormatter(formatMissingInput);
  app.setErrorHandler((thrown, request, reply) => sendError(node, thrown, request, reply));
}

function sendError(
  node: NodeInspection,
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  if (fastifyErrorCode(thrown) !== undefined) {
    const { detail, status } = problemOfThrown(thrown, request.routeOptions.bodyLimit);
    return reply.code(status).send({ error: detail });
  }
  const error = CaucusError.from(thrown);
  const route = (request.routeOptions.url ?? "").split("/").at(-1) ?? "";
  // As text, because the route's schema for this status may be another one: 503 of `/health` is.
  const body = JSON.stringify({ error: describe(error, route, node), outcome: error.outcome });
  return reply.code(statusOf(error)).type("application/json").send(body);
}

function describe(error: CaucusError, route: string, node: NodeInspection): string {
  const { code, message, outcome } = error;
  if (code === "invalid_argument") return message;
  if ((code === "not_leader" || code === "no_leader") && outcome !== "unknown") {
    const leader = error.leader ?? leaderLabel(node) ?? "unknown";
    return `This node is not the leader. Current leader: ${leader}`;
  }
  const failure = `${FAILURES.get(route) ?? "Failed"}: ${message}`;
  if (outcome === undefined) return failure;
  return `${failure} (${outcome === "unknown" ? "it may have been applied" : "not applied"})`;
}

/** `raft-cluster` reports missing input as "Missing 'key' parameter" or "Missing 'key' field". */
function formatMissingInput(errors: readonly FastifySchemaValidationError[], where: string): Error {
  const first = errors[0];
  if (first?.keyword === "required" && first.instancePath === "") {
    const noun = where === "querystring" ? "parameter" : "field";
    return new Error(`Missing '${String(first.params["missingProperty"])}' ${noun}`);
  }
  return formatSchemaErrors(errors, where);
}
