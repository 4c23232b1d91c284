/**
 * Serves HTTP/1.1 and gRPC on one port. Fastify's own server listens and enforces its timeouts for
 * heads and requests. Only its `connection` listeners are held back until the first bytes are
 * known. After a TLS handshake, the decrypted connection arrives like a new one, so all limits apply
 * to it in the same way.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { TimeSlices } from "@caucus/node";
import { beginsTls, type NodeSecurity } from "@caucus/security";
import { type ProbeLane, sniff } from "@caucus/server";
import { refuseConnection, refusePlaintext } from "../errors/client-error.ts";
import { beginsProbe, beginsRenewal } from "../hooks/rate-limit.ts";
import type { GrpcConnections } from "../options.ts";
import type { HttpConnections } from "./http-connections.ts";

/** Enough for the path of a heartbeat, whose names may be percent-encoded. */
const REQUEST_LINE_BYTES = 2_048;

export interface SnifferOptions {
  /** Undefined: every connection is treated as HTTP/1.1. */
  readonly grpc: GrpcConnections | undefined;
  readonly connections: HttpConnections;
  readonly slices: Pick<TimeSlices, "connectionCame">;
  readonly security: NodeSecurity | undefined;
  readonly lane: ProbeLane;
  /** Cuts a connection whose protocol is still unknown after this time. */
  readonly timeoutMs: number;
}

/**
 * Runs before the `connection` listeners that the server already has. Call this before the server
 * listens. The returned function serves a connection as HTTP/1.1 without looking at its first
 * bytes.
 */
export function installSniffer(server: Server, options: SnifferOptions): (socket: Socket) => void {
  const { connections, grpc, lane, slices, timeoutMs } = options;
  const listeners = server.listeners("connection");
  server.removeAllListeners("connection");
  const serve = (socket: Socket): void => {
    for (const listener of listeners) listener.call(server, socket);
  };
  /** `security` is undefined inside of TLS, and on a node without a secret. */
  const receive = (socket: Socket, security: NodeSecurity | undefined): void => {
    // H36: a connection that was reset has no address, and would not count as its client's. Node
    // remembers an address that was read once.
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return;
    }
    connections.arrived(socket);
    sniff(socket, timeoutMs, (isHttp2, bytes, handOver) => {
      const isProbe = !isHttp2 && beginsProbe(bytes);
      lane.run(socket, isProbe ? "watching" : "connecting", (busy) => {
        if (!handOver()) return;
        if (security !== undefined && beginsTls(bytes)) {
          // Even a busy node shakes hands: the caller may be a member, and others must be told.
          security.accept(socket, (secured) => {
            connections.handedOver(socket);
            receive(secured, undefined);
          });
        } else if (isHttp2 && grpc !== undefined) {
          connections.handedOver(socket);
          grpc.injectConnection(socket);
        } else if (security?.admitPlain(socket) === false) refusePlaintext(socket);
        else {
          const isVital = isProbe || beginsRenewal(bytes.toString("latin1", 0, REQUEST_LINE_BYTES));
          admit(socket, bytes, busy?.message ?? connections.admit(socket, isVital));
        }
      });
    });
  };
  const admit = (socket: Socket, bytes: Buffer, refusal: string | undefined): void => {
    if (refusal !== undefined) {
      refuseConnection(socket, bytes, refusal);
      return;
    }
    serve(socket);
    // The stream is still paused: the HTTP parser gets no data until it resumes.
    socket.resume();
  };
  server.on("connection", (socket: Socket) => {
    slices.connectionCame();
    receive(socket, options.security);
  });
  return serve;
}
