import type { Server } from "node:http";
import type { Socket } from "node:net";
import { drainHttp1, Listener, type ListenerParts } from "@caucus/server";
import { refuseConnection, refusePlaintext } from "../errors/client-error.ts";
import type { RouteTable } from "../hooks/route-table.ts";
import type { GrpcConnections } from "../options.ts";

/**
 * Serves HTTP/1.1 and gRPC on one port. Fastify's own server listens, and enforces its timeouts; only
 * its `connection` listeners wait until the first bytes are known. Call this before it listens. The
 * returned function serves a connection as HTTP/1.1 without looking at those bytes.
 */
export function installSniffer(
  server: Server,
  parts: ListenerParts,
  grpc: GrpcConnections | undefined,
  routes: Pick<RouteTable, "urgencyOf">,
  /** The response to a request that must not get a 503 when the port is full. */
  refusalOf: (firstBytes: Buffer, limit: string) => string | undefined,
): (socket: Socket) => void {
  drainHttp1(server);
  const listeners = server.listeners("connection");
  const serve = (socket: Socket): void => {
    for (const listener of listeners) listener.call(server, socket);
  };
  const listener = new Listener(parts, {
    serve({ socket }) {
      serve(socket);
      socket.resume();
    },
    refuse({ firstBytes, socket }, reason) {
      if (reason === undefined) refusePlaintext(socket, parts.security?.hasCertificate === true);
      else refuseConnection(socket, reason, refusalOf(firstBytes, reason));
    },
    http2: grpc && ((socket) => grpc.injectConnection(socket)),
    urgencyOf: (bytes) => routes.urgencyOf(bytes),
  });
  server.removeAllListeners("connection").on("connection", (socket) => listener.accept(socket));
  return serve;
}
