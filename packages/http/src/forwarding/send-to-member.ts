import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { hasBody } from "@caucus/server/internal/http";
import type { PooledMember } from "./member-pool.ts";
import { whenConnected } from "./when-connected.ts";

export type SendOutcome =
  /** The answer has begun. */
  | { readonly kind: "answered"; readonly answer: IncomingMessage }
  /** The member has accepted a WebSocket, which `socket` now carries. */
  | { readonly kind: "upgraded"; readonly answer: IncomingMessage; readonly socket: Socket }
  /** There was no connection, so the member knows nothing of the request, and its body is unread. */
  | { readonly kind: "unreachable"; readonly reason: string }
  /** The connection broke before the answer. The member may have executed the request. */
  | { readonly kind: "lost"; readonly reason: string };

/**
 * Passes a client's request on to one member, with its body as it arrives. Ends the request when the
 * connection of the client closes, also after the answer has begun.
 */
export function sendToMember(
  { request, webSockets }: PooledMember,
  { raw, response }: { readonly raw: IncomingMessage; readonly response: ServerResponse },
  headers: OutgoingHttpHeaders,
): Promise<SendOutcome> {
  return new Promise((resolve) => {
    const { method, url: path } = raw;
    const sending = request({ method, path, headers });
    let isConnected = false;
    whenConnected(sending, () => {
      isConnected = true;
      if (hasBody(raw)) raw.pipe(sending);
      else sending.end();
    });
    const abandon = (): void => void sending.destroy();
    response.once("close", abandon);
    sending.once("response", (answer) => resolve({ kind: "answered", answer }));
    sending.once("upgrade", (answer, socket: Socket, begun) => {
      webSockets.add(socket);
      socket.once("close", () => webSockets.delete(socket));
      if (begun.length > 0) socket.unshift(begun);
      resolve({ kind: "upgraded", answer, socket });
    });
    sending.on("error", ({ message: reason }) => {
      resolve({ kind: isConnected ? "lost" : "unreachable", reason });
    });
    sending.once("close", () => {
      response.off("close", abandon);
      // The client can only read its answer, and send its next request, once it has sent all of this.
      if (isConnected) raw.unpipe(sending).resume();
    });
  });
}
