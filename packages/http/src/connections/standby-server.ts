/**
 * Answers on the ports of a member that its disk has stopped. The data directory is closed then, so
 * there are no rights to check: nothing is told but the state of the disk.
 */
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import { PROBLEM_TYPE } from "@caucus/api";
import { beginsTls, type NodeSecurity } from "@caucus/security";
import { listenOn, PROMETHEUS_TYPE, sniff, standbyMetrics } from "@caucus/server";
import { problemOf } from "@caucus/server/http";
import type { HttpAddress } from "../options.ts";
import { allowHalfClose } from "./half-close.ts";

const CONNECTIONS_MAX = 256;
/** Each connection serves one request, and is cut after this time, in ms. */
const CONNECTION_MS = 5_000;

export interface StandbyOptions {
  readonly addresses: readonly HttpAddress[];
  readonly security: NodeSecurity | undefined;
  /** Why the node serves nothing. Anybody can read it. */
  readonly reason: string;
}

/** @throws CaucusError `unavailable` if an address is taken */
export async function startStandbyServer({
  addresses,
  reason,
  security,
}: StandbyOptions): Promise<{ close(): Promise<void> }> {
  const http = createHttpServer(await answers(reason));
  allowHalfClose(http);
  const sockets = new Set<Socket>();
  const receive = (socket: Socket, tls: NodeSecurity | undefined): void =>
    sniff(socket, CONNECTION_MS, (isHttp2, bytes, handOver) => {
      if (isHttp2 || !handOver()) socket.destroy();
      else if (tls && beginsTls(bytes)) tls.accept(socket, (inner) => receive(inner, undefined));
      else {
        http.emit("connection", socket);
        socket.resume();
      }
    });
  const accept = (socket: Socket): void => {
    if (sockets.size >= CONNECTIONS_MAX) {
      socket.destroy();
      return;
    }
    const timer = setTimeout(() => socket.destroy(), CONNECTION_MS);
    sockets.add(socket);
    socket.once("close", () => {
      clearTimeout(timer);
      sockets.delete(socket);
    });
    receive(socket, security);
  };
  const servers: Server[] = [];
  const close = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
    await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  };
  try {
    for (const address of addresses) {
      const server = createServer({ allowHalfOpen: true }, accept);
      servers.push(server);
      // A client that could not be accepted tries again.
      await listenOn(server, address, "--listen", () => {});
    }
  } catch (thrown) {
    await close();
    throw thrown;
  }
  return { close };
}

async function answers(reason: string): Promise<RequestListener> {
  const json = (status: number, body: object, type = "application/json") => ({
    status,
    type,
    text: JSON.stringify(body),
  });
  const metrics = { status: 200, type: PROMETHEUS_TYPE, text: await standbyMetrics() };
  // Restarting the process would not help, so it counts as alive.
  const alive = json(200, { status: "ok" });
  const problem = { ...problemOf("unavailable", reason), outcome: "not_applied" };
  const refusal = json(problem.status, problem, PROBLEM_TYPE);
  const byPath = new Map([
    ["/livez", alive],
    ["/healthz", alive],
    ["/readyz", json(503, { ready: false, reasons: [reason] })],
    ["/metrics", metrics],
    ["/metrics/prometheus", metrics],
  ]);
  return (request, response) => {
    const { status, text, type } = byPath.get(request.url?.split("?")[0] ?? "") ?? refusal;
    // Closing a connection with an unread body would reset it, and the client would lose the answer.
    request.resume().once("end", () => {
      response.writeHead(status, { "content-type": type, connection: "close" }).end(text);
    });
  };
}
