import { IncomingMessage } from "node:http";
import { RELAY_PATH, RELAY_PROTOCOL } from "@caucus/agent";
import { hasBody } from "@caucus/server/http";

export const EVENTS_PATH = "/api/cluster/events";
export const SOCKET_PATH = "/api/socket";

const PATHS: readonly (string | undefined)[] = [EVENTS_PATH, SOCKET_PATH];

/**
 * Ignores the `Upgrade` header of every request except a WebSocket handshake at one of the paths
 * above, or that of a relay. Once a server has an `upgrade` listener, Node treats any request with
 * that header as an upgrade. Some HTTP clients, such as those of Java and curl, can offer `h2c` with
 * every request, and would then no longer be served. Node reads `upgrade` when the head of a request
 * is complete, so overriding that property is enough.
 */
export class UpgradableRequest extends IncomingMessage {
  /**
   * Uses `declare`: the base constructor sets this field, and an ordinary field would overwrite it.
   */
  declare private asked: boolean | null;

  get upgrade(): boolean {
    if (this.asked !== true || this.method !== "GET" || hasBody(this)) return false;
    if (this.url === RELAY_PATH) return this.headers.upgrade === RELAY_PROTOCOL;
    const path = (this.url ?? "").split("?", 1)[0];
    return PATHS.includes(path) && this.headers.upgrade?.toLowerCase() === "websocket";
  }

  set upgrade(asked: boolean | null) {
    this.asked = asked;
  }
}
