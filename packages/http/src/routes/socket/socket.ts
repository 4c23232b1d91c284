import { socketSchema } from "@caucus/api";
import type { FastifyRequest } from "fastify";
import { whyUnserved } from "../../forward-routes.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { askForUpgrade } from "../../websockets/accept-websockets.ts";
import { SOCKET_PATH } from "../../websockets/upgradable-request.ts";
import { ClientSocket, type ClientSocketServices } from "./client-socket.ts";

/** `GET /api/socket`, which upgrades to a WebSocket. */
export function registerSocketRoute(app: TypedApp, services: ClientSocketServices): void {
  app.route({
    method: "GET",
    url: SOCKET_PATH,
    access: "credential",
    // Its messages renew leases, and each of them is admitted by its own kind.
    kind: "renewal",
    schema: socketSchema,
    exposeHeadRoute: false,
    handler: async (_request, reply) => askForUpgrade(reply),
    wsHandler: (socket, request: FastifyRequest) => {
      const client = new ClientSocket(socket, request, services);
      const reason = whyUnserved(request);
      if (reason !== undefined) client.turnAway(reason);
    },
  });
}
