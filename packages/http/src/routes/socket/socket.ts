import { socketSchema } from "@caucus/api";
import type { FastifyRequest } from "fastify";
import { whyUnserved } from "../../forwarding/forward-routes.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { askForUpgrade, CLOSE_CODES } from "../../websockets/accept-websockets.ts";
import { SOCKET_PATH } from "../../websockets/upgradable-request.ts";
import { ClientSocket, type ClientSocketServices } from "./client-socket.ts";

/** `GET /api/socket`, which upgrades to a WebSocket. */
export function registerSocketRoute(app: TypedApp, services: ClientSocketServices): void {
  const clients = new Set<ClientSocket>();
  const { stopping } = services.server;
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
      else if (stopping.aborted) sayGoodbye(client);
    },
  });
  stopping.addEventListener("abort", () => {
    for (const client of clients) sayGoodbye(client);
  });
}
