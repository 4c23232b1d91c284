import { SharedSocket } from "./shared-socket.ts";
import type { Transport } from "./transport.ts";

/**
 * The transport of browsers: `fetch`, and one WebSocket for all subscriptions at a node, because they
 * open only six HTTP/1.1 connections to a host. They may repeat a request by themselves, and don't tell
 * why one has failed, so only writes within a session are safe from happening twice.
 */
export function webTransport(): Transport {
  const sockets = new Map<string, SharedSocket>();
  return {
    async send({ body = null, url, ...request }) {
      const response = await fetch(url, { ...request, body });
      const header = (name: string): string | undefined => response.headers.get(name) ?? undefined;
      return { status: response.status, header, text: await response.text() };
    },
    subscribe(endpoint, subscription, signal) {
      const known = sockets.get(endpoint);
      const socket = known?.isUsable ? known : new SharedSocket(endpoint);
      sockets.set(endpoint, socket);
      return socket.subscribe(subscription, signal);
    },
  };
}
