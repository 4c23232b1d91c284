import { eventsSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { toHave } from "@caucus/node";
import { ABOUT_NODE } from "@caucus/server/internal/http";
import { holdSocket } from "../../auth/hold-socket.ts";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { askForUpgrade, CLOSE_CODES, type WebSocket } from "../../websockets/accept-websockets.ts";
import { EVENTS_PATH } from "../../websockets/upgradable-request.ts";
import type { EventFeed } from "./event-feed.ts";

/** `GET /api/cluster/events`, which upgrades to a WebSocket. */
export function registerEventRoutes(
  app: TypedApp,
  config: HttpServerConfig,
  feed: EventFeed,
): void {
  app.route({
    method: "GET",
    url: EVENTS_PATH,
    access: "cluster:view",
    schema: eventsSchema,
    config: ABOUT_NODE,
    exposeHeadRoute: false,
    preValidation: (request, _reply, done) => {
      done(request.ws && feed.isFull ? tooMany(config) : undefined);
    },
    handler: async (_request, reply) => askForUpgrade(reply),
    wsHandler: (socket: WebSocket, { caller }) => {
      holdSocket(socket, caller, [toHave("cluster:view")]);
      serve(socket, config, feed);
    },
  });
}

function serve(socket: WebSocket, config: HttpServerConfig, feed: EventFeed): void {
  // Other clients may have connected during this handshake.
  if (feed.isFull) {
    socket.close(CLOSE_CODES.tryLater, tooMany(config).message);
    return;
  }
  socket.on("close", () => feed.remove(socket));
  const client = feed.add(socket);
  socket.on("pong", () => client.answered());
  socket.on("message", () => {
    socket.close(CLOSE_CODES.refused, "clients must not send messages on this socket");
  });
}

function tooMany({ eventClientsMax }: HttpServerConfig): CaucusError {
  const message = `${eventClientsMax} clients already follow events, which is the limit`;
  return new CaucusError("overloaded", message, { retryAfterSeconds: 10 });
}
