import { Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { CaucusError } from "@caucus/base";
import { isDismissal } from "@caucus/server";
import { BEARER_PROTOCOL, problemOf, sendProblem } from "@caucus/server/http";
import websocket from "@fastify/websocket";
import type { FastifyReply } from "fastify";
import type { TypedApp } from "../schemas/schema-types.ts";

export type WebSocket = Parameters<websocket.WebsocketHandler>[0];

/** Maximum size of a received message. A watch can name two keys, which JSON may make much longer. */
const RECEIVED_BYTES_MAX = 64 * 1_024;

/**
 * Call this before adding any hook that may refuse a request. Otherwise the connections of refused
 * handshakes stay open: Node no longer manages them, and only the WebSocket library closes them.
 */
export async function acceptWebSockets(app: TypedApp, handshakeMs: number): Promise<void> {
  await app.register(websocket, {
    options: {
      server: handshakesOf(app.server, handshakeMs),
      maxPayload: RECEIVED_BYTES_MAX,
      handleProtocols: chooseProtocol,
    },
    // The library itself closes a client that breaks the protocol, with the matching code.
    errorHandler: () => {},
  });
}

/**
 * A server without a port, which emits each handshake once the answers before it have been sent. The
 * library drops one that comes earlier, and with TLS a client can have read an answer that still counts
 * as being sent.
 */
function handshakesOf(server: Server, handshakeMs: number): Server {
  const handshakes = new Server();
  server.on("upgrade", (request, _socket, head) => {
    const socket: Socket & { _httpMessage?: ServerResponse | null } = request.socket;
    const close = (): void => void socket.destroy();
    const pass = (): void => {
      // A handshake may never be answered: after a reset of TLS, a write can stay pending. Whoever
      // accepts a WebSocket turns this timeout off.
      socket.setTimeout(handshakeMs);
      if (socket._httpMessage) socket._httpMessage.once("finish", pass);
      else if (!socket.destroyed) handshakes.emit("upgrade", request, socket, head);
    };
    socket.on("error", close).once("timeout", close);
    pass();
  });
  return handshakes;
}

/** The answer never repeats a credential. */
function chooseProtocol(offered: ReadonlySet<string>): string | false {
  return [...offered].find((protocol) => !protocol.startsWith(BEARER_PROTOCOL)) ?? false;
}

/** Answers a plain request to the path of a WebSocket. */
export function askForUpgrade(reply: FastifyReply): FastifyReply {
  reply.header("upgrade", "websocket");
  const detail =
    "this is a WebSocket endpoint: connect with a WebSocket client, which sends Upgrade: websocket";
  return sendProblem(reply, problemOf("upgrade_required", detail));
}

/** Close codes from RFC 6455 and its registry: going away, policy violation, try again later. */
export const CLOSE_CODES = { goingAway: 1001, refused: 1008, tryLater: 1013 } as const;

/** For `RequestContext.onEnd`. */
export function closeWith(socket: WebSocket, error: CaucusError): void {
  const { code, message, reason = code } = error;
  const isPassing = code === "unavailable" || code === "rate_limited";
  if (isDismissal(error)) socket.close(CLOSE_CODES.goingAway, message);
  else socket.close(isPassing ? CLOSE_CODES.tryLater : CLOSE_CODES.refused, reason);
}
