import type { ClientRequest, IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { ASKS_OTHERS_HEADER } from "@caucus/node/internal";
import { forwardedHeaders } from "../members/forwarded-headers.ts";
import type { PooledMember } from "../members/member-pool.ts";
import { whenConnected } from "../members/when-connected.ts";

/** A client's request, whose body is still unread. */
export interface ForwardedRequest {
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  readonly isRead: boolean;
  readonly hasBody: boolean;
  readonly isWebSocket: boolean;
  /** The `Vary` header of this node's own answer. */
  readonly vary: string | undefined;
}

export type SendOutcome =
  /** The answer has begun. */
  | { readonly kind: "answered"; readonly answer: IncomingMessage }
  /** The member has accepted a WebSocket, which `socket` now carries. */
  | { readonly kind: "upgraded"; readonly answer: IncomingMessage; readonly socket: Socket }
  /** There was no connection, so the member knows nothing of the request, and its body is unread. */
  | { readonly kind: "unreachable"; readonly why: string }
  /** The connection broke before the answer. The member may have executed the request. */
  | { readonly kind: "lost"; readonly why: string };

/**
 * Passes a client's request on to one member, with its body as it arrives. Ends the request when the
 * connection of the client closes, also after the answer has begun.
 */
export function sendToMember(
  { cluster, forwarding, request }: PooledMember,
  { hasBody, isRead, isWebSocket, raw, response }: ForwardedRequest,
  began?: (sending: ClientRequest) => void,
): Promise<SendOutcome> {
  return new Promise((resolve) => {
    const { method, url: path } = raw;
    const headers = forwardedHeaders(raw.headers, cluster);
    if (isRead && !hasBody) headers[ASKS_OTHERS_HEADER] = "true";
    if (isWebSocket) Object.assign(headers, { connection: "upgrade", upgrade: "websocket" });
    const sending = request({ method, path, headers });
    let isUpgraded = false;
    forwarding.add(sending);
    began?.(sending);
    let isConnected = false;
    whenConnected(sending, () => {
      isConnected = true;
      if (hasBody) raw.pipe(sending);
      else sending.end();
    });
    const abandon = (): void => void sending.destroy();
    response.once("close", abandon);
    sending.once("response", (answer) => resolve({ kind: "answered", answer }));
    sending.once("upgrade", (answer, socket: Socket, begun) => {
      isUpgraded = true;
      socket.once("close", () => forwarding.delete(sending));
      if (begun.length > 0) socket.unshift(begun);
      resolve({ kind: "upgraded", answer, socket });
    });
    sending.on("error", ({ message: why }) => {
      resolve({ kind: isConnected ? "lost" : "unreachable", why });
    });
    sending.once("close", () => {
      response.off("close", abandon);
      if (!isUpgraded) forwarding.delete(sending);
      // The client can only read its answer, and send its next request, once it has sent all of this.
      if (isConnected) raw.unpipe(sending).resume();
    });
  });
}
