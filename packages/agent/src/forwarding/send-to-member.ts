import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { ASKS_OTHERS_HEADER } from "@caucus/node";
import { answeredHeaders, forwardedHeaders } from "../members/forwarded-headers.ts";
import type { PooledMember } from "../members/member-source.ts";
import type { CallOutcome, MemberAnswer } from "../members/relay-call.ts";
import type { RelayedRequest } from "../members/relay-messages.ts";
import { BusyError, whenConnected } from "../members/when-connected.ts";

/** A client's request. */
export interface ForwardedRequest {
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: RelayedRequest["query"];
  readonly isRead: boolean;
  readonly isWaiting: boolean;
  /** Whether it has a body that is still unread, and so can be sent only once. */
  readonly hasBody: boolean;
  /** A small body, which the agent has read to its end. */
  readonly body: Buffer | undefined;
  readonly isWebSocket: boolean;
  /** The `Vary` header of this node's own answer. */
  readonly vary: string | undefined;
  /** N105: calls `end` when streams must leave the client's connection. The result calls that off. */
  readonly onDrained?: ((end: () => void) => (() => void) | undefined) | undefined;
  /** Is given what the member sends on a WebSocket, which pauses while the client is behind. */
  readonly onTunnel?: ((source: Readable) => void) | undefined;
  /** Set if it can go over the relay. */
  readonly relayed?: ReadRequest | undefined;
}

/** A request that the agent has read to its end. */
export interface ReadRequest extends Omit<RelayedRequest, "headers" | "query" | "url"> {
  /** The names of the headers that its route reads. */
  readonly headers: readonly string[];
}

export type SendOutcome =
  | CallOutcome
  /** The member has accepted a WebSocket, which `socket` now carries. */
  | { readonly kind: "upgraded"; readonly answer: IncomingMessage; readonly socket: Socket }
  /** There was no connection, so the member knows nothing of the request, and its body is unread. */
  | { readonly kind: "unreachable"; readonly why: string; readonly isBusy: boolean };

/**
 * Passes a client's request on to one member over HTTP, with its body as it arrives. Ends the request when the
 * connection of the client closes, also after the answer has begun.
 */
export function sendToMember(
  { cluster, forwarding, request }: PooledMember,
  { body, hasBody, isRead, isWebSocket, raw, response }: ForwardedRequest,
  timeoutMs: number,
  began?: (abandon: () => void) => void,
): Promise<SendOutcome> {
  return new Promise((resolve) => {
    const { method, url: path } = raw;
    const headers = forwardedHeaders(raw.headers, cluster);
    if (isRead && !hasBody) headers[ASKS_OTHERS_HEADER] = "true";
    if (isWebSocket) Object.assign(headers, { connection: "upgrade", upgrade: "websocket" });
    const sending = request({ method, path, headers });
    let isUpgraded = false;
    forwarding.add(sending);
    let isConnected = false;
    whenConnected(sending, timeoutMs, () => {
      isConnected = true;
      if (hasBody) raw.pipe(sending);
      else sending.end(body);
    });
    const abandon = (): void => void sending.destroy();
    response.once("close", abandon);
    began?.(abandon);
    sending.once("response", (answer) => {
      // By then, the parser has passed on the rest of what came with the head.
      queueMicrotask(() => resolve({ kind: "answered", answer: answerOf(answer) }));
    });
    sending.once("upgrade", (answer, socket: Socket, begun) => {
      isUpgraded = true;
      socket.once("close", () => forwarding.delete(sending));
      if (begun.length > 0) socket.unshift(begun);
      resolve({ kind: "upgraded", answer, socket });
    });
    sending.on("error", (error) => {
      resolve(isConnected ? { kind: "lost", why: error.message } : unreachable(error));
    });
    sending.once("close", () => {
      response.off("close", abandon);
      if (!isUpgraded) forwarding.delete(sending);
      // The client can only read its answer, and send its next request, once it has sent all of this.
      if (isConnected) raw.unpipe(sending).resume();
    });
  });
}

export function unreachable(error: Error): SendOutcome {
  return { kind: "unreachable", why: error.message, isBusy: error instanceof BusyError };
}

function answerOf(answer: IncomingMessage): MemberAnswer {
  const { complete, headers, readableLength, statusCode } = answer;
  // Most answers arrive whole with their head, and a stream would cost more than they do.
  const isWhole = complete && readableLength > 0 && headers["content-type"] !== undefined;
  return {
    status: Number(statusCode),
    headers: answeredHeaders(headers),
    body: isWhole ? answer.read() : answer,
  };
}
