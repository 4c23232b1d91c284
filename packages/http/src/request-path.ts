/** What every request passes before and after its route, in order. */

import type { Socket } from "node:net";
import type { Caller } from "@caucus/node";
import type { Standing } from "@caucus/node/internal";
import { hasRaft } from "@caucus/server";
import {
  type Applicant,
  type Connections,
  type RateLimit,
  type RateVerdict,
  Ticket,
} from "@caucus/server/internal";
import { problemOf, sendProblem } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { refuseUncertified } from "./auth/certificate-guard.ts";
import type { Gate } from "./auth/gate.ts";
import type { HealthPort } from "./connections/health-port.ts";
import { guardAgainstBrowsers } from "./hooks/browser-guard.ts";
import { nameCluster } from "./hooks/cluster-header.ts";
import { objectionToTransfer } from "./hooks/declared/given-headers.ts";
import { firstKey } from "./hooks/first-key.ts";
import { refuseForeignHost } from "./hooks/host-guard.ts";
import { isWait } from "./hooks/http-series.ts";
import { isRated, tellRate } from "./hooks/rate-limit.ts";
import { RouteTable } from "./hooks/route-table.ts";
import { countStranger, standingOfRequest } from "./hooks/strangers.ts";
import { isNeverThrottled, isProbe, isRenewal } from "./hooks/urgent-requests.ts";
import { RelayServer } from "./relay/relay-server.ts";
import type { RelayParts } from "./relay/relayed-requests.ts";
import type { Dialect } from "./route-context.ts";
import { etcdProbeOf } from "./routes/operations/etcd-probes.ts";
import { acceptWebSockets } from "./websockets/accept-websockets.ts";

export interface RequestPathParts extends RelayParts {
  readonly health: HealthPort;
  readonly dialects: readonly Dialect[];
  readonly gate: Gate;
}

interface Port extends RequestPathParts {
  readonly routes: RouteTable;
  readonly relays: RelayServer | undefined;
}

/** Call this before any hook that answers or delays a request is added, and before the routes are registered. */
export async function addRequestPath(app: FastifyInstance, parts: RequestPathParts): Promise<void> {
  const { config, connections, measure, server } = parts;
  const routes = new RouteTable(app, parts.dialects);
  const relays = hasRaft(config.service) ? new RelayServer(app, parts) : undefined;
  const port: Port = { ...parts, routes, relays };
  /** For each connection, the requests that wait until the answers before theirs have been sent. */
  const pipelined = new WeakMap<Socket, HttpApplicant[]>();
  app.decorateRequest("ticket");
  app.decorateRequest("standing", "user");
  app.addHook("onResponse", (request, reply, done) => {
    const { socket } = request.raw;
    const open = connections.end(socket);
    // H27: the next pipelined requests may have waited for this one to end.
    if (open === 1) socket.resume();
    countSent(request);
    measure(reply);
    const next = open > 0 ? pipelined.get(socket)?.shift() : undefined;
    if (next !== undefined) server.admission.admit(next);
    done();
  });
  await acceptWebSockets(app, config.headersTimeoutMs);
  app.addHook("onRequest", (request, reply, done) => {
    const { socket } = request.raw;
    const applicant = new HttpApplicant(port, reply, done);
    request.ticket = applicant.ticket;
    if (connections.begin(socket) <= 1) server.admission.admit(applicant);
    else if (pipelined.get(socket)?.push(applicant) === undefined)
      pipelined.set(socket, [applicant]);
  });
}

/** Until a request is admitted, not even its body is read. */
class HttpApplicant implements Applicant {
  readonly ticket: Ticket;
  readonly isProbe: boolean;
  readonly rateLimit: RateLimit | undefined;
  readonly #port: Port;
  readonly #reply: FastifyReply;
  readonly #route: FastifyRequest["routeOptions"]["config"];
  readonly #url: string | undefined;
  readonly #done: (error?: Error) => void;

  constructor(port: Port, reply: FastifyReply, done: (error?: Error) => void) {
    // Fastify builds these options anew whenever they are read.
    const { raw, routeOptions } = reply.request;
    const { rateLimit } = port.config;
    this.ticket = new Ticket(raw.socket, this);
    this.isProbe = isProbe({ routeOptions });
    this.rateLimit =
      rateLimit && !this.isProbe && isRated(routeOptions.url) ? rateLimit : undefined;
    this.#port = port;
    this.#reply = reply;
    this.#route = routeOptions.config;
    this.#done = done;
    this.#url = routeOptions.url;
  }

  get isOpen(): boolean {
    return !this.ticket.connection.destroyed && !this.#reply.raw.writableEnded;
  }

  /** A wait and an answer that has begun go on for as long as their client likes. */
  get timeoutMs(): number | undefined {
    const { raw, request } = this.#reply;
    if (raw.headersSent || isWait(request)) return undefined;
    return Number(Object(request.query).timeout_ms) || undefined;
  }

  /** Each guard returns the reply if it has answered. The first ones add headers to every answer. */
  screen(): boolean {
    const { config, connections, health, relays, routes, server } = this.#port;
    const reply = this.#reply;
    const { request } = reply;
    reply.header("x-content-type-options", "nosniff");
    const etcdProbe = health.has(request) ? etcdProbeOf(config, request) : undefined;
    const answered =
      (etcdProbe ? undefined : health.refuseOthers(request, reply)) ??
      refuseUncertified(this.#port, request, reply) ??
      nameCluster(config.service, request, reply) ??
      guardAgainstBrowsers(config.corsOrigins, request, reply) ??
      refuseForeignHost(server.hostNames, request, reply) ??
      relays?.upgrade(request, reply) ??
      keepExtraPlaceFree(connections, request, reply) ??
      etcdProbe?.(reply) ??
      routes.refuseUnknown(request, reply);
    if (answered !== undefined) return false;
    // An agent that passed the request on would hide its codings from the member.
    const objection = objectionToTransfer(request);
    if (objection !== undefined) throw objection;
    return this.#route.screen?.(request, reply) === undefined;
  }

  tellRate(limit: RateLimit, verdict: RateVerdict): void {
    tellRate(this.#reply, limit, verdict);
  }

  authenticate(): Standing | Promise<Standing> {
    const { config, gate } = this.#port;
    if (this.#route.access === "public") return config.security === undefined ? "user" : "stranger";
    const caller = gate.admit(this.#reply.request);
    return caller instanceof Promise
      ? caller.then((found) => this.#accept(found))
      : this.#accept(caller);
  }

  /** The slot of a user is its connection. */
  takeSlot(): undefined {
    const { config, connections } = this.#port;
    this.#reply.request.standing = this.ticket.standing;
    if (config.security !== undefined && !this.isProbe) countStranger(connections, this.#reply);
  }

  isNeverThrottled(): boolean {
    return isNeverThrottled(this.#reply.request);
  }

  abandon(): void {
    if (this.ticket.connection.destroyed) this.#port.server.admission.left(this.ticket, false);
  }

  serve(): void {
    const { ticket } = this;
    const { raw, request } = this.#reply;
    const { admission } = this.#port.server;
    const isStream = request.ws || this.#url?.endsWith("/watch") === true;
    // A watch of keys counts itself, like those on a WebSocket.
    const isWatch = isStream ? this.#url === "/api/registry/watch" : isWait(request);
    const watch = isWatch
      ? admission.traffic.openWatch(ticket.caller, firstKey(request, this.#url))
      : undefined;
    if (!isStream) ticket.writtenBefore = ticket.connection.bytesWritten;
    raw.on("close", () => {
      watch?.close();
      if (ticket.isRecorded) return;
      ticket.key ??= firstKey(request, this.#url);
      countSent(request);
      admission.left(ticket, isStream || isWatch);
    });
    this.#done();
  }

  refuse(thrown: unknown): void {
    this.#done(thrown as Error);
  }

  #accept(caller: Caller | undefined): Standing | Promise<Standing> {
    const { request } = this.#reply;
    if (caller !== undefined) request.caller = caller as FastifyRequest["caller"];
    return standingOfRequest(request, this.#port.config, this.#port.relays !== undefined);
  }
}

/** A connection serves one request at a time, so what it has written meanwhile is the answer. */
function countSent({ ticket }: FastifyRequest): void {
  const { connection, writtenBefore } = ticket;
  if (writtenBefore !== undefined)
    ticket.sentBytes = Math.max(0, connection.bytesWritten - writtenBefore) || 0;
}

/** H35: a client that reused such a connection for a blocking query would keep heartbeats out again. */
function keepExtraPlaceFree(
  connections: Connections,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  if (!connections.isExtra(request.raw.socket) || isProbe(request)) return undefined;
  reply.header("connection", "close");
  if (isRenewal(request)) return undefined;
  return sendProblem(reply, problemOf("overloaded", "all client connections are in use"));
}
