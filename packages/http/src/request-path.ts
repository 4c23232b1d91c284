/** What every request passes before and after its route, in order. */
import { hasRaft } from "@caucus/server";
import type { Connections } from "@caucus/server/internal";
import { problemOf, sendProblem } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { refuseUncertified } from "./auth/certificate-guard.ts";
import type { HealthPort } from "./connections/health-port.ts";
import { guardAgainstBrowsers } from "./hooks/browser-guard.ts";
import { nameCluster } from "./hooks/cluster-header.ts";
import { objectionToTransfer } from "./hooks/declared/given-headers.ts";
import { refuseForeignHost } from "./hooks/host-guard.ts";
import { RouteTable } from "./hooks/route-table.ts";
import { Turns } from "./hooks/turns.ts";
import { isProbe, isRenewal } from "./hooks/urgent-requests.ts";
import { RelayServer } from "./relay/relay-server.ts";
import type { RelayParts } from "./relay/relayed-requests.ts";
import type { Dialect } from "./route-context.ts";
import { etcdProbeOf } from "./routes/operations/etcd-probes.ts";
import { acceptWebSockets } from "./websockets/accept-websockets.ts";

export interface RequestPathParts extends RelayParts {
  readonly health: HealthPort;
  readonly dialects: readonly Dialect[];
}

/** Call this before any hook that answers or delays a request is added, and before the routes are registered. */
export async function addRequestPath(app: FastifyInstance, parts: RequestPathParts): Promise<void> {
  const { config, connections, health, measure, server } = parts;
  const turns = new Turns(app, server.lane, config.slices);
  const routes = new RouteTable(app, parts.dialects);
  const relays = hasRaft(config.service) ? new RelayServer(app, parts) : undefined;
  app.addHook("onRequest", (request, _reply, done) => {
    turns.take(request, connections.begin(request.raw.socket) > 1, done);
  });
  app.addHook("onResponse", (request, reply, done) => {
    const { socket } = request.raw;
    const open = connections.end(socket);
    // H27: the next pipelined requests may have waited for this one to end.
    if (open === 1) socket.resume();
    measure(request, reply);
    if (open > 0) turns.passOn(socket);
    done();
  });
  await acceptWebSockets(app, config.headersTimeoutMs);
  // Each of these returns the reply if it has answered. The first ones add headers to every answer.
  app.addHook("onRequest", (request, reply, done) => {
    reply.header("x-content-type-options", "nosniff");
    const etcdProbe = health.has(request) ? etcdProbeOf(config, request) : undefined;
    const answered =
      (etcdProbe ? undefined : health.refuseOthers(request, reply)) ??
      refuseUncertified(parts, request, reply) ??
      nameCluster(config.service, request, reply) ??
      guardAgainstBrowsers(config.corsOrigins, request, reply) ??
      refuseForeignHost(server.hostNames, request, reply) ??
      relays?.upgrade(request, reply) ??
      keepExtraPlaceFree(connections, request, reply) ??
      turns.refuseLate(request, reply) ??
      etcdProbe?.(reply) ??
      routes.refuseUnknown(request, reply);
    // An agent that passed the request on would hide its codings from the member.
    if (answered === undefined) done(objectionToTransfer(request));
  });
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
