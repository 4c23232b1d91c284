/** The WebSocket `/api/cluster/events`, which tells each client only of the nodes that it may read. */
import { type ClusterEventBody, eventsSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { type AclRights, mayReadGossiper } from "@caucus/registry";
import type { HttpServerConfig } from "../../options.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import {
  askForUpgrade,
  CLOSE_CODES,
  closeWith,
  type WebSocket,
} from "../../websockets/accept-websockets.ts";
import { EVENTS_PATH } from "../../websockets/upgradable-request.ts";
import type { EventSocket } from "./event-client.ts";
import type { EventFeed } from "./event-feed.ts";

/** `GET /api/cluster/events`, which upgrades to a WebSocket. */
export function registerEventRoutes(
  app: TypedApp,
  { config, gate }: RouteContext,
  feed: EventFeed,
): void {
  const ofConsul = new WeakSet<object>();
  app.route({
    method: "GET",
    url: EVENTS_PATH,
    access: "cluster:view",
    kind: "stream",
    schema: eventsSchema,
    servedBy: "node",
    exposeHeadRoute: false,
    async preValidation(request) {
      if (request.ws && feed.isFull) throw tooMany(config);
      if (request.ws && (await gate.aclOf(request)) !== undefined) ofConsul.add(request);
    },
    handler: async (_request, reply) => askForUpgrade(reply),
    wsHandler: (socket: WebSocket, request) => {
      request.context.onEnd((error) => closeWith(socket, error));
      const outlet = ofConsul.has(request)
        ? restrictedSocket(socket, () => gate.aclOf(request))
        : socket;
      serve(socket, outlet, config, feed);
    },
  });
}

function serve(
  socket: WebSocket,
  outlet: EventSocket,
  config: HttpServerConfig,
  feed: EventFeed,
): void {
  // Other clients may have connected during this handshake.
  if (feed.isFull) {
    socket.close(CLOSE_CODES.tryLater, tooMany(config).message);
    return;
  }
  socket.on("close", () => feed.remove(outlet));
  const client = feed.add(outlet);
  socket.on("pong", () => client.answered());
  socket.on("message", () => {
    socket.close(CLOSE_CODES.refused, "clients must not send messages on this socket");
  });
}

function tooMany({ eventClientsMax }: HttpServerConfig): CaucusError {
  const message = `${eventClientsMax} clients already follow events, which is the limit`;
  return new CaucusError("overloaded", message, { retryAfterSeconds: 10 });
}

/**
 * H105: the socket of a token of Consul, which is told only of the nodes that it may read. `aclNow`
 * may ask a member, so the states that come meanwhile are skipped, except for the latest.
 */
function restrictedSocket(
  socket: EventSocket,
  aclNow: () => Promise<AclRights | undefined>,
): EventSocket {
  let latest: string | undefined;
  let told = "";
  let sequence = 0;
  const tell = (acl: AclRights | undefined): void => {
    const { cluster, gossip } = (JSON.parse(latest ?? "") as ClusterEventBody).state;
    latest = undefined;
    const [live, dead] = [gossip?.live, gossip?.dead].map((nodes) =>
      nodes?.filter((node) => acl && mayReadGossiper(acl, node.node_id, node.gossip_addr)),
    );
    const state = JSON.stringify({ cluster, gossip: gossip && { live, dead } });
    if (state !== told) socket.send(`{"kind":"state","sequence":${++sequence},"state":${state}}`);
    told = state;
  };
  return {
    get bufferedAmount() {
      return socket.bufferedAmount;
    },
    send(text) {
      if (latest === undefined) aclNow().then(tell, () => socket.terminate());
      latest = text;
    },
    close: (code, reason) => socket.close(code, reason),
    ping: () => socket.ping(),
    terminate: () => socket.terminate(),
  };
}
