/** What every request passes before and after its route, in order. */

import type { Socket } from "node:net";
import { isForwarded } from "@caucus/agent";
import type { Caller, Standing } from "@caucus/node";
import {
  type Applicant,
  type Connections,
  type Entrance,
  hasRaft,
  isUrgent,
  RequestContext,
} from "@caucus/server";
import {
  type HttpRoute,
  MEMORY_WAIT_MS_MAX,
  problemOf,
  SMALL_RESPONSE_BYTES,
  sendProblem,
} from "@caucus/server/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { refuseUncertified } from "./auth/certificate-guard.ts";
import type { Gate } from "./auth/gate.ts";
import type { HealthPort } from "./connections/health-port.ts";
import { closeUnlessAnswerIsDue } from "./connections/idle-timer.ts";
import { guardAgainstBrowsers } from "./hooks/browser-guard.ts";
import { nameCluster, refuseAgentIfRemoved } from "./hooks/cluster-header.ts";
import { objectionToTransfer } from "./hooks/declared/given-headers.ts";
import { refuseForeignHost } from "./hooks/host-guard.ts";
import { asksToWait, type RouteTable, UNKNOWN_ROUTE } from "./hooks/route-table.ts";
import { countStranger, standingOnAgent } from "./hooks/strangers.ts";
import { RelayServer } from "./relay/relay-server.ts";
import type { RelayParts } from "./relay/relayed-requests.ts";
import { etcdProbeOf } from "./routes/operations/etcd-probes.ts";
import { acceptWebSockets } from "./websockets/accept-websockets.ts";

export interface RequestPathParts extends RelayParts {
  readonly health: HealthPort;
  readonly routes: RouteTable;
  readonly gate: Gate;
}

interface Port
  extends RequestPathParts,
    Pick<Entrance, "memoryWaitMsMax" | "rateLimit" | "uncountedBytes"> {
  readonly relays: RelayServer | undefined;
}

/** Call this before any hook that answers or delays a request is added, and before the routes are registered. */
export async function addRequestPath(app: FastifyInstance, parts: RequestPathParts): Promise<void> {
  const { config, connections, measure, server } = parts;
  const relays = hasRaft(config.service) ? new RelayServer(app, parts) : undefined;
  const port: Port = {
    ...parts,
    relays,
    rateLimit: config.rateLimit,
    uncountedBytes: SMALL_RESPONSE_BYTES,
    memoryWaitMsMax: MEMORY_WAIT_MS_MAX,
  };
  /** For each connection, the requests that wait until the answers before theirs have been sent. */
  const pipelined = new WeakMap<Socket, HttpApplicant[]>();
  app.decorateRequest("context");
  app.decorateRequest("caller", {
    getter() {
      return this.context.caller;
    },
  });
  app.addHook("onResponse", (request, reply, done) => {
    const { socket } = request.raw;
    const open = connections.end(socket);
    // H27: the next pipelined requests may have waited for this one to end.
    if (open === 1) socket.resume();
    (request.context.transport.request as HttpApplicant).countSent();
    measure(reply);
    const next = open > 0 ? pipelined.get(socket)?.shift() : undefined;
    if (next !== undefined) server.admission.admit(next);
    done();
  });
  await acceptWebSockets(app, config.headersTimeoutMs);
  app.addHook("onRequest", (request, reply, done) => {
    const { socket } = request.raw;
    const applicant = new HttpApplicant(port, reply, done);
    request.context = applicant.context;
    if (connections.begin(socket) <= 1) server.admission.admit(applicant);
    else if (pipelined.get(socket)?.push(applicant) === undefined)
      pipelined.set(socket, [applicant]);
  });
}

/** Until a request is admitted, not even its body is read. */
class HttpApplicant implements Applicant {
  readonly context: RequestContext;
  readonly #port: Port;
  readonly reply: FastifyReply;
  readonly #config: FastifyRequest["routeOptions"]["config"];
  readonly #done: (error?: Error) => void;
  /** The bytes that its connection had written when it was admitted. */
  #writtenBefore: number | undefined;

  constructor(port: Port, reply: FastifyReply, done: (error?: Error) => void) {
    const { request } = reply;
    // Fastify builds these options anew whenever they are read.
    this.#config = request.routeOptions.config;
    const route = this.#config.declared ?? UNKNOWN_ROUTE;
    this.context = new RequestContext(port, route, {
      socket: request.raw.socket,
      request: this,
      timeoutMs: Number(Object(request.query).timeout_ms) || undefined,
      asksToWait: route.kind === "wait" && asksToWait(request),
      carriesMessages: request.ws,
    });
    if (this.context.isLasting) this.context.deadlineMs = Number.POSITIVE_INFINITY;
    reply.raw.on("timeout", closeUnlessAnswerIsDue);
    this.#port = port;
    this.reply = reply;
    this.#done = done;
  }

  get isOpen(): boolean {
    return !this.context.connection.destroyed && !this.reply.raw.writableEnded;
  }

  /** Each guard returns the reply if it has answered. The first ones add headers to every answer. */
  screen(): boolean {
    const { config, connections, health, relays, routes, server } = this.#port;
    const reply = this.reply;
    const { request } = reply;
    reply.header("x-content-type-options", "nosniff");
    const etcdProbe = health.has(request) ? etcdProbeOf(config, request) : undefined;
    const answered =
      (etcdProbe ? undefined : health.refuseOthers(request, reply)) ??
      refuseUncertified(this.#port, request, reply) ??
      nameCluster(config.service, request, reply) ??
      guardAgainstBrowsers(config.corsOrigins, request, reply) ??
      refuseForeignHost(server, request, reply) ??
      relays?.upgrade(request, reply) ??
      (isForwarded(request.headers) ? refuseAgentIfRemoved(config.service, reply) : undefined) ??
      keepExtraPlaceFree(connections, request, reply) ??
      etcdProbe?.(reply) ??
      routes.refuseUnknown(request, reply);
    if (answered !== undefined) return false;
    // An agent that passed the request on would hide its codings from the member.
    const objection = objectionToTransfer(request);
    if (objection !== undefined) throw objection;
    return this.#config.screen?.(request, reply) === undefined;
  }

  authenticate(): Caller | undefined | Promise<Caller> {
    return this.#port.gate.admit(this.reply.request);
  }

  standing(): Standing | Promise<Standing> | undefined {
    const { config, relays } = this.#port;
    return relays === undefined ? standingOnAgent(this.reply.request, config) : undefined;
  }

  /** The slot of a user is its connection. */
  takeSlot(): undefined {
    const { context } = this;
    const socket = context.connection;
    const { raw, request } = this.reply;
    const { config, connections, server } = this.#port;
    const keyOf = (): unknown => (context.route as HttpRoute).keyOf?.(request);
    if (context.isLasting) context.key = keyOf();
    if (!context.isLasting || context.isWaiting) this.#writtenBefore = socket.bytesWritten;
    const close = (): void => {
      context.close();
      if (context.recorded !== "nothing" || context.stage !== "admitted") return;
      context.key ??= keyOf();
      this.countSent();
      server.admission.left(context);
    };
    raw.on("close", close);
    // Node.js emits no event for a pipelined response whose turn never came.
    if (raw.socket === null) socket.once("close", close);
    if (config.security !== undefined && context.route.kind !== "probe")
      countStranger(connections, context);
  }

  abandon(): void {
    if (this.context.connection.destroyed) this.#port.server.admission.left(this.context);
  }

  serve(): void {
    this.#done();
  }

  refuse(thrown: unknown): void {
    this.#done(thrown as Error);
  }

  /** A connection serves one request at a time, so what it has written meanwhile is the response. */
  countSent(): void {
    const { context } = this;
    const bytes = context.connection.bytesWritten - (this.#writtenBefore ?? Number.NaN);
    if (bytes > 0) context.sentBytes = bytes;
  }
}

/** H35: a client that reused such a connection for a blocking query would keep heartbeats out again. */
function keepExtraPlaceFree(
  connections: Connections,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  const { connection, isLasting, route } = request.context;
  if (!connections.isExtra(connection) || route.kind === "probe") return undefined;
  reply.header("connection", "close");
  if (isUrgent(route) && !isLasting) return undefined;
  return sendProblem(reply, problemOf("overloaded", "all client connections are in use"));
}
