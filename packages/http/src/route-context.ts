import { type ListQuery, STALE_MS_MAX, type WriteQuery } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import {
  AGENT_NOTICE,
  type ClusterAdministration,
  type FencingToken,
  type NodeInspection,
  type NodeStatus,
  type ReadOptions,
  type RequestTrace,
  type SessionTag,
  type WriteOptions,
} from "@caucus/node";
import type { Server } from "@caucus/server";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Gate } from "./auth/gate.ts";
import type { HttpConnections } from "./connections/http-connections.ts";
import type { Problem } from "./errors/problem.ts";
import type { Forwarder } from "./forwarding/forwarder.ts";
import type { HttpServerConfig } from "./options.ts";
import type { DialectName } from "./schemas/dialect-names.ts";
import { invalid, lockBytes, positiveInteger, quote } from "./schemas/key-value-input.ts";
import type { TypedApp } from "./schemas/schema-types.ts";

/** The services and settings that the routes use. */
export interface RouteContext {
  /** The dialects that this server serves. */
  readonly dialects: readonly Dialect[];
  /** On a node without Raft, it refuses every call. Keys and leases are in `request.caller`. */
  readonly administration: ClusterAdministration;
  readonly node: NodeInspection;
  /** Undefined on a node with Raft, which answers everything itself. */
  readonly forwarder: Forwarder | undefined;
  readonly config: HttpServerConfig;
  readonly connections: Pick<HttpConnections, "warnings">;
  readonly server: Server;
  readonly gate: Gate;
}

/** The API of another program, which this server offers in addition to its own. */
export interface Dialect {
  readonly name: DialectName;
  /** A sentence for the OpenAPI document, without the full stop. Absent if that leaves it out. */
  readonly summary?: string;
  /**
   * Whether only nodes that gossip serve this dialect. If so, `/` also shows the state of gossip.
   */
  readonly isOfGossip: boolean;
  /** Called twice: with an empty prefix, for the root, and with the dialect's own prefix. */
  register(app: TypedApp, context: RouteContext, prefix: string): void;
  /**
   * Refuses an unknown path or a wrong method in the format of this dialect. Returns undefined if
   * `path` does not belong to the dialect.
   */
  refuse?(path: string, problem: Problem, reply: FastifyReply): FastifyReply | undefined;
}

/**
 * The status, for answers that need Raft. Throws `unavailable` on a node that takes no part in
 * Raft.
 */
export function raftStatus(node: NodeInspection): NodeStatus {
  const status = node.status();
  if (status.state === "gossip-only") throw new CaucusError("unavailable", AGENT_NOTICE);
  return status;
}

/** The label of the leader, if this node knows one. */
export function leaderLabel(node: NodeInspection): number | undefined {
  const status = node.status();
  return status.state === "gossip-only" ? undefined : status.leader?.label;
}

const TIMEOUT_MS_MAX = 60_000;

export function writeOptions(
  request: Pick<FastifyRequest, "raw"> & RequestTrace & { readonly query: WriteQuery },
  config: HttpServerConfig,
): WriteOptions {
  const { query, raw } = request;
  const forward = query.forward === undefined ? config.forwardWrites : query.forward === "true";
  return {
    forward,
    trace: request,
    session: sessionTag(query),
    fencing: fencingToken(query),
    timeoutMs: timeoutOf(query.timeout_ms),
    isWanted: () => !raw.socket.destroyed,
  };
}

/** H70: a write is never executed without the session that its client has asked for. */
function sessionTag(query: WriteQuery): SessionTag | undefined {
  const { lowest_unanswered: lowest, sequence, session } = query;
  if (session === undefined && sequence === undefined && lowest === undefined) return undefined;
  if (session === undefined) throw invalid("session is missing; sequence needs one");
  if (sequence === undefined) throw invalid("sequence is missing; session needs one");
  return {
    session: positiveInteger("session", session),
    sequence: positiveInteger("sequence", sequence),
    lowestUnanswered: positiveInteger("lowest_unanswered", lowest ?? sequence),
  };
}

/** H90: nor is it executed without the check of the lock that its client has asked for. */
function fencingToken({ lock, token }: WriteQuery): FencingToken | undefined {
  if (lock === undefined && token === undefined) return undefined;
  if (lock === undefined) throw invalid("lock is missing; token needs one");
  if (token === undefined) throw invalid("token is missing; lock needs one");
  return { lock: lockBytes(lock, "lock"), token: positiveInteger("token", token) };
}

export function readOptions(
  consistency: "local" | "linearizable",
  timeoutMs: string | undefined,
): ReadOptions {
  return timeoutMs === undefined
    ? { consistency }
    : { consistency, timeoutMs: timeoutOf(timeoutMs) };
}

/** The options of a read whose client chooses the consistency. */
export function chosenReadOptions({
  consistency,
  max_stale_ms: text,
  timeout_ms,
}: Pick<ListQuery, "consistency" | "max_stale_ms" | "timeout_ms">): ReadOptions {
  if (text === undefined) return readOptions(consistency ?? "linearizable", timeout_ms);
  if (consistency === "linearizable") {
    throw invalid("max_stale_ms can't be combined with consistency=linearizable");
  }
  const maxStaleMs = /^\d{1,8}$/.test(text) ? Number(text) : Number.NaN;
  if (!(maxStaleMs >= 1 && maxStaleMs <= STALE_MS_MAX)) {
    throw invalid(`max_stale_ms must be an integer from 1 to ${STALE_MS_MAX}, not ${quote(text)}`);
  }
  return { ...readOptions("local", timeout_ms), maxStaleMs };
}

export function timeoutOptions(text: string | undefined): { readonly timeoutMs?: number } {
  const timeoutMs = timeoutOf(text);
  return timeoutMs === undefined ? {} : { timeoutMs };
}

export function timeoutOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const timeoutMs = /^\d{1,6}$/.test(text) ? Number(text) : Number.NaN;
  if (!(timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX)) {
    throw invalid(`timeout_ms must be an integer from 1 to ${TIMEOUT_MS_MAX}, not ${quote(text)}`);
  }
  return timeoutMs;
}

/**
 * Returns whether `Accept` prefers a type to the usual one of this answer: it must name the type, and
 * not give the other one a higher quality. `*` and `application/*` stand for the other one.
 */
export function prefers(accept: string | undefined, wanted: string, usual: string): boolean {
  if (accept === undefined || accept === "*/*") return false;
  const qualities = new Map<string, number>();
  for (const range of accept.toLowerCase().split(",")) {
    const [name = "", ...parameters] = range.split(";").map((part) => part.trim());
    const quality = parameters.find((parameter) => parameter.startsWith("q="));
    qualities.set(name, quality === undefined ? 1 : Number(quality.slice(2)) || 0);
  }
  const wantedQuality = qualities.get(wanted) ?? 0;
  const named = qualities.get(usual);
  const usualQuality = named ?? qualities.get("application/*") ?? qualities.get("*/*") ?? 0;
  if (wantedQuality === 0) return false;
  return named === undefined ? wantedQuality >= usualQuality : wantedQuality > usualQuality;
}
