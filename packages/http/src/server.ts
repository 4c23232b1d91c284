/** Creates the HTTP server: combines its routes, hooks, limits and WebSockets. */

import { createServer } from "node:net";
import { type Agent, type AgentOption, createAgent } from "@caucus/agent";
import { formatAddress, listenError } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { BACKLOG, Connections, hasRaft, listenOn, Server } from "@caucus/server";
import {
  acceptJsonBodies,
  addErrorHook,
  limitBodies,
  limitResponses,
  refuseBadEncoding,
  SMALL_BODY_BYTES,
  sendThrown,
} from "@caucus/server/http";
import { type FastifyInstance, fastify } from "fastify";
import { agentGate } from "./auth/agent-gate.ts";
import { auditRequests } from "./auth/audit-requests.ts";
import { exceptHealthPort, serverGate } from "./auth/gate.ts";
import { ConnectionDrain } from "./connections/connection-drain.ts";
import { allowHalfClose } from "./connections/half-close.ts";
import { HealthPort } from "./connections/health-port.ts";
import { keepIdleTimers } from "./connections/idle-timer.ts";
import { limitPipelining } from "./connections/pipelining.ts";
import { installSniffer } from "./connections/sniffer.ts";
import { metricsOfDialects } from "./dialects/raft-metrics.ts";
import { registerDialects, servedDialects } from "./dialects/register-dialects.ts";
import { answerClientError } from "./errors/client-error.ts";
import { formatSchemaErrors } from "./errors/schema-error.ts";
import { forwardRoutes } from "./forward-routes.ts";
import { holdToDeclarations } from "./hooks/declared/hold-to-declarations.ts";
import { declareHttpSeries } from "./hooks/http-series.ts";
import { noteRefusedRegistrations } from "./hooks/refused-registrations.ts";
import { type DeclaredRoute, RouteTable } from "./hooks/route-table.ts";
import {
  type HttpAddress,
  type HttpServerConfig,
  type HttpServerOptions,
  resolveHttpServerConfig,
} from "./options.ts";
import { addRequestPath } from "./request-path.ts";
import type { RouteContext } from "./route-context.ts";
import { registerAuditRoutes } from "./routes/auth/audit.ts";
import { registerAuthRoutes } from "./routes/auth/auth.ts";
import { registerRefusals } from "./routes/auth/refusals.ts";
import { registerSecretRoutes } from "./routes/auth/secrets.ts";
import { registerAdminRoutes } from "./routes/cluster/admin.ts";
import { registerClusterRoutes } from "./routes/cluster/cluster.ts";
import { EventFeed } from "./routes/cluster/event-feed.ts";
import { eventMark, eventState } from "./routes/cluster/event-state.ts";
import { registerEventRoutes } from "./routes/cluster/events.ts";
import { registerMemberRoutes } from "./routes/cluster/members.ts";
import { registerReportRoute } from "./routes/cluster/reports.ts";
import { registerDashboard } from "./routes/dashboard.ts";
import { registerChangeRoutes } from "./routes/keys/changes.ts";
import { registerHistoryRoutes } from "./routes/keys/history.ts";
import { registerKvRoutes } from "./routes/keys/json-keys.ts";
import { registerKeyList } from "./routes/keys/key-list.ts";
import { registerQuotaRoutes } from "./routes/keys/quotas.ts";
import { registerKeyRoutes } from "./routes/keys/raw-keys.ts";
import { registerLeaseRoutes } from "./routes/locks/leases.ts";
import { registerLockList } from "./routes/locks/lock-list.ts";
import { registerLockRoutes } from "./routes/locks/locks.ts";
import { registerOpenApi } from "./routes/openapi.ts";
import { registerBackupRoutes } from "./routes/operations/backup.ts";
import { registerHealthRoutes } from "./routes/operations/health.ts";
import { registerLoadRoutes } from "./routes/operations/load.ts";
import { registerLogLevelRoutes } from "./routes/operations/log-level.ts";
import { registerMetricsRoutes } from "./routes/operations/metrics.ts";
import { registerServiceRoutes } from "./routes/services/services.ts";
import { registerSocketRoute } from "./routes/socket/socket.ts";
import { registerTransactionRoutes } from "./routes/txn/transactions.ts";
import { refusalOfWatch, registerWatchRoutes } from "./routes/watch/watch.ts";
import { compileSchemasOnDemand, NO_COMPILERS } from "./schemas/schema-compilers.ts";
import type { SchemaTypes } from "./schemas/schema-types.ts";
import { UpgradableRequest } from "./websockets/upgradable-request.ts";

export interface HttpServer {
  /**
   * Resolves with the address it listens on; port 0 lets the system choose. Rejects with a
   * CaucusError that names the address and the option to change.
   */
  listen(host: string, port: number): Promise<HttpAddress>;
  /** Like `listen`, and after it, for a further address. All addresses share the limits. */
  listenAlso(address: HttpAddress): Promise<HttpAddress>;
  /** Undefined before the server listens and once it closes. */
  readonly address: HttpAddress | undefined;
  /** The same for `healthAddress`. */
  readonly healthAddress: HttpAddress | undefined;
  readonly connections: Pick<Connections, "counts" | "cut" | "setMax">;
  /** What each route declares. */
  readonly routes?: readonly DeclaredRoute[];
  /** Answers a request without a socket; for tests. */
  readonly inject: FastifyInstance["inject"];
  /**
   * Stops accepting connections. Requests that still arrive on open connections are answered. Each
   * connection closes after an answer or half a second of silence, and at the latest after
   * `closeGraceMs`. gRPC stays open until all HTTP connections are closed, because the last
   * requests may need it.
   */
  close(): Promise<void>;
}

/**
 * A key of 4 KiB may take 12 KiB in a path when it is percent-encoded. That is too close to Node's
 * default limit of 16 KiB.
 */
const HEAD_BYTES_MAX = 32 * 1024;

/**
 * How much may be buffered for an event client before states are skipped, and how long a client may
 * stay above that limit before it is closed.
 */
const EVENT_WAITING_BYTES_MAX = 256 * 1024;
const EVENT_SLOW_MS = 30_000;

/** Pass `shared` if the node serves other protocols too; it must have the same options. */
export async function createHttpServer(
  options: HttpServerOptions,
  shared?: Server,
): Promise<HttpServer> {
  const own = resolveHttpServerConfig(options);
  const server = shared ?? new Server(options);
  const config: HttpServerConfig = { ...server.config, ...own };
  const { auditor, lane, refusals } = server;
  const { grpc, security, service: node, slices, sniffTimeoutMs } = config;
  const app = createFastify(config);
  const connections = new Connections(config.connectionsMax);
  const drain = new ConnectionDrain(app, connections);
  let closed: Promise<void> | undefined;
  const feed = createFeed(config);
  const dialects = servedDialects(config);
  const routes = new RouteTable(app, dialects);
  app.addHook("onRoute", ({ access }) => {
    if (security !== undefined && access !== "public") refusals.expect(access);
  });
  server.metrics.countConnections(() => connections.counts());
  const measure = declareHttpSeries(server, () => feed.size);
  if (auditor !== undefined) auditRequests(app, auditor, measure);
  const health = new HealthPort(connections, lane, (error) => warnOfLoss(config, error));
  limitBodies(app);
  limitResponses(app);
  app.addHook("preValidation", (request, _reply, done) => {
    // A lone percent sign can only mean itself.
    if (!request.url.startsWith("/api/") || !/%[\da-f]{2}/i.test(request.url)) done();
    else refuseBadEncoding(request).then(() => done(), done);
  });
  const agent = agentOf(app, config, server.stopping);
  const forwarder = agent?.forwarder;
  const ofAgent = security && agent && agentGate(agent, server);
  const gate = exceptHealthPort(ofAgent ?? serverGate(server), health);
  await addRequestPath(app, { config, server, connections, health, routes, measure, gate });
  const administration = server.service;
  await registerRoutes(
    app,
    { node, administration, gate, forwarder, config, dialects, connections, server },
    feed,
  );
  await app.ready();
  limitPipelining(app.server, slices, (socket) => connections.openRequests(socket));
  allowHalfClose(app.server);
  keepIdleTimers(app.server);
  const door = { access: config.access, connections, lane, security, slices, sniffTimeoutMs };
  const serve = installSniffer(app.server, door, grpc, routes, refusalOfWatch);
  return {
    async listen(host, port) {
      if (config.healthAddress !== undefined) await health.listen(config.healthAddress, serve);
      try {
        const bound = await listen(app, config, host, port);
        for (const each of [bound, health.address]) if (each) server.hostNames.listensOn(each);
        return bound;
      } catch (thrown) {
        health.close();
        throw thrown;
      }
    },
    listenAlso: (address) => listenAlso(app, config, server, drain, address),
    get address() {
      return closed === undefined ? addressOf(app) : undefined;
    },
    get healthAddress() {
      return health.address;
    },
    connections,
    routes: routes.all,
    inject: app.inject.bind(app) as FastifyInstance["inject"],
    close() {
      closed ??= close(app, config, drain, () => {
        server.endStreams();
        forwarder?.endStreams();
      });
      health.close();
      return closed;
    },
  };
}

function createFastify(config: HttpServerConfig): FastifyInstance {
  return fastify({
    // H33: only routes that accept values allow larger bodies.
    bodyLimit: Math.min(SMALL_BODY_BYTES, config.bodyLimitBytes),
    connectionTimeout: config.connectionTimeoutMs,
    keepAliveTimeout: config.connectionTimeoutMs,
    requestTimeout: config.requestTimeoutMs,
    forceCloseConnections: "idle",
    // Requests that arrive while the server closes are still served, or refused by the service with
    // an outcome. Fastify's own refusal has no outcome.
    return503OnClosing: false,
    http: {
      IncomingMessage: UpgradableRequest,
      maxHeaderSize: HEAD_BYTES_MAX,
      headersTimeout: Math.min(config.headersTimeoutMs, config.requestTimeoutMs),
      // How often Node checks its timeouts. With the default of 30 s, they could take twice as
      // long.
      connectionsCheckingInterval: Math.min(1_000, config.headersTimeoutMs),
    },
    routerOptions: { maxParamLength: HEAD_BYTES_MAX },
    schemaController: NO_COMPILERS,
    schemaErrorFormatter: formatSchemaErrors,
    frameworkErrors: (error, request, reply) => {
      sendThrown(request, reply as never, error);
    },
    clientErrorHandler: (error, socket) => answerClientError(error, socket),
  });
}

/** Undefined on a node with Raft, which answers everything itself. */
function agentOf(
  app: FastifyInstance,
  config: HttpServerConfig & AgentOption,
  stopping: AbortSignal,
): Agent | undefined {
  if (hasRaft(config.service)) return undefined;
  const agent =
    config.agent ?? (config.gossip && createAgent(config.gossip, config.security, config.logger));
  if (agent === undefined) return undefined;
  void agent.rights.followSecurityMode(stopping);
  const { defaultToken } = config.consul;
  if (defaultToken) void agent.rights.followDefaultToken(defaultToken, config.logger, stopping);
  app.addHook("onClose", async () => agent.pool.close());
  return agent;
}

function createFeed({
  eventClientsMax,
  eventPingMs,
  gossip,
  service,
}: HttpServerConfig): EventFeed {
  return new EventFeed({
    clientsMax: eventClientsMax,
    pingMs: eventPingMs,
    waitingBytesMax: EVENT_WAITING_BYTES_MAX,
    slowMs: EVENT_SLOW_MS,
    read: () => eventState(service, gossip),
    mark: () => eventMark(service, gossip),
    nowMs: () => performance.now(),
    startTimer(everyMs, run) {
      const timer = setInterval(run, everyMs);
      return () => clearInterval(timer);
    },
  });
}

async function registerRoutes(
  app: FastifyInstance,
  context: RouteContext,
  feed: EventFeed,
): Promise<void> {
  const { config, server } = context;
  compileSchemasOnDemand(app);
  acceptJsonBodies(app, config.slices);
  addErrorHook(app, config.logger);
  noteRefusedRegistrations(app, server);
  app.setErrorHandler((thrown, request, reply) => sendThrown(request, reply, thrown));
  forwardRoutes(app, context.forwarder);
  holdToDeclarations(app);
  registerOpenApi(app, config.service.status().version, context.dialects);
  const typed = app.withTypeProvider<SchemaTypes>();
  registerKvRoutes(typed, context);
  registerTransactionRoutes(typed, context);
  registerLeaseRoutes(typed, context);
  registerKeyList(typed, server);
  registerHistoryRoutes(typed, context);
  registerChangeRoutes(typed);
  registerClusterRoutes(typed, context);
  registerEventRoutes(typed, context, feed);
  registerMemberRoutes(typed, context);
  registerReportRoute(typed, server.service);
  registerDashboard(app, config);
  registerAdminRoutes(typed, context);
  registerSecretRoutes(typed, context);
  registerAuthRoutes(typed, context);
  registerAuditRoutes(typed, config);
  registerRefusals(typed, context.server);
  registerLogLevelRoutes(typed, config);
  registerBackupRoutes(typed, config);
  registerQuotaRoutes(typed);
  registerLoadRoutes(typed, server);
  registerServiceRoutes(typed, context);
  registerHealthRoutes(typed, context);
  registerMetricsRoutes(typed, context, metricsOfDialects);
  await registerKeyRoutes(typed, context);
  await registerDialects(app, context);
  registerLockRoutes(typed, server);
  registerLockList(typed);
  registerWatchRoutes(typed, server);
  registerSocketRoute(typed, { server, pingMs: config.eventPingMs });
}

async function listen(
  app: FastifyInstance,
  config: HttpServerConfig,
  host: string,
  port: number,
): Promise<HttpAddress> {
  try {
    // For `localhost`, Fastify would listen on further addresses with servers that have no sniffer.
    const [address] = await resolveHost(host);
    await app.listen({ host: address, port, backlog: BACKLOG });
  } catch (thrown) {
    throw listenError(thrown, formatAddress({ host, port }), config.listenOption);
  }
  app.server.on("error", (error) => warnOfLoss(config, error));
  return addressOf(app) ?? { host, port };
}

async function listenAlso(
  app: FastifyInstance,
  config: HttpServerConfig,
  { hostNames }: Server,
  drain: ConnectionDrain,
  address: HttpAddress,
): Promise<HttpAddress> {
  // With the options that the HTTP server gives its own sockets.
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
    app.server.emit("connection", socket),
  );
  const bound = await listenOn(tcp, address, config.listenOption, (e) => warnOfLoss(config, e));
  drain.further.push(tcp);
  hostNames.listensOn(bound);
  return bound;
}

/** Node could not accept a connection, most likely because it ran out of file descriptors. */
function warnOfLoss({ logger }: HttpServerConfig, { message }: Error): void {
  logger.warn(`connection lost: ${message}`);
}

function addressOf(app: FastifyInstance): HttpAddress | undefined {
  const address = app.server.address();
  if (address === null || typeof address === "string") return undefined;
  return { host: address.address, port: address.port };
}

async function close(
  app: FastifyInstance,
  config: HttpServerConfig,
  drain: ConnectionDrain,
  endStreams: () => void,
): Promise<void> {
  endStreams();
  await drain.stopListening();
  await drain.finish(config.closeGraceMs);
  await config.grpc?.close();
  await app.close();
}
