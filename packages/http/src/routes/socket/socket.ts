import { socketSchema } from "@caucus/api";
import type { FastifyRequest } from "fastify";
import { whyUnserved } from "../../forwarding/forward-routes.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { askForUpgrade, CLOSE_CODES } from "../../websockets/accept-websockets.ts";
import { SOCKET_PATH } from "../../websockets/upgradable-request.ts";
import type { OpenStreams } from "../watch/watch.ts";
import { ClientSocket, type ClientSocketServices } from "./client-socket.ts";

/** `GET /api/socket`, which upgrades to a WebSocket. */
export function registerSocketRoute(app: TypedApp, services: ClientSocketServices): OpenStreams {
  const clients = new Set<ClientSocket>();
  let isStopping = false;
  const sayGoodbye = (client: ClientSocket): void =>
    client.close(CLOSE_CODES.goingAway, "the node is stopping");
  app.route({
    method: "GET",
    url: SOCKET_PATH,
    access: "credential",
    schema: socketSchema,
    exposeHeadRoute: false,
    handler: async (_request, reply) => askForUpgrade(reply),
    wsHandler: (socket, request: FastifyRequest) => {
      const client = new ClientSocket(socket, request, services);
      clients.add(client);
      socket.on("close", () => clients.delete(client));
      const reason = whyUnserved(request);
      if (reason !== undefined) client.turnAway(reason);
      else if (isStopping) sayGoodbye(client);
    },
  });
  return {
    close() {
      isStopping = true;
      for (const client of clients) sayGoodbye(client);
    },
  };
}
