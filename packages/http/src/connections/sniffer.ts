/**
 * Serves HTTP/1.1 and gRPC on one port. Fastify's own server listens and enforces its timeouts for
 * heads and requests. Only its `connection` listeners are held back until the first bytes are
 * known. An HTTP/2 connection begins with the preface `PRI * HTTP/2.0`, and no HTTP/1 method is
 * `PRI`. After a TLS handshake, the decrypted connection arrives like a new one, so all limits apply
 * to it in the same way.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { TimeSlices } from "@caucus/node";
import { beginsTls, type NodeSecurity } from "@caucus/security";
import type { ProbeLane } from "@caucus/server";
import { refuseConnection, refusePlaintext } from "../errors/client-error.ts";
import { beginsProbe } from "../hooks/rate-limit.ts";
import type { GrpcConnections } from "../options.ts";
import type { HttpConnections } from "./http-connections.ts";

const PREFACE = Buffer.from("PRI");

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
        else admit(socket, bytes, busy?.message ?? connections.admit(socket, isProbe));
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

/**
 * Calls `tell` as soon as the first bytes of the socket reveal its protocol, which takes one to
 * three bytes. The socket is then paused, and its bytes are put back. If it ends or fails before it
 * is handed over, it is destroyed.
 */
export function sniff(
  socket: Socket,
  timeoutMs: number,
  tell: (isHttp2: boolean, bytes: Buffer, handOver: () => boolean) => void,
): void {
  let seen: Buffer = Buffer.alloc(0);
  const cut = (): void => {
    socket.destroy();
  };
  const timer = setTimeout(cut, timeoutMs);

  const onData = (chunk: Buffer): void => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    const compared = Math.min(seen.length, PREFACE.length);
    const matches = seen.subarray(0, compared).equals(PREFACE.subarray(0, compared));
    if (matches && compared < PREFACE.length) return;
    clearTimeout(timer);
    socket.off("data", onData);
    socket.pause();
    socket.unshift(seen);
    tell(matches, seen, handOver);
  };
  const handOver = (): boolean => {
    forget();
    return !socket.destroyed;
  };
  const forget = (): void => {
    clearTimeout(timer);
    socket.off("data", onData).off("end", cut).off("error", cut).off("close", forget);
  };
  socket.on("data", onData).on("end", cut).on("error", cut).on("close", forget);
}
