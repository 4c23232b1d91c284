/**
 * The part of Fastify's request and reply that a route may use if agents relay it. A member serves a
 * relayed request without HTTP, and gives the route its own objects of these shapes.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { Caller } from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import type { Channel } from "../memory/read-progress.ts";

export interface RouteRequest {
  readonly id: string;
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly params: unknown;
  readonly query: unknown;
  readonly body: unknown;
  readonly raw: { readonly socket: Channel };
  readonly routeOptions: { readonly url: string | undefined; readonly bodyLimit: number };
  readonly ws?: boolean;
  readonly context: RequestContext;
  readonly caller: Caller;
  /** Set for a read: waits until `held` has its memory, and runs the handler again. */
  readonly repeat: ((held: Promise<void>) => Promise<void>) | undefined;
}

export interface RouteReply {
  readonly request: RouteRequest;
  readonly raw: { readonly headersSent: boolean; destroy(): unknown };
  readonly statusCode: number;
  readonly sent: boolean;
  code(status: number): RouteReply;
  type(contentType: string): RouteReply;
  /** Names are in lower case. */
  header(name: string, value: string | number): RouteReply;
  getHeader(name: string): unknown;
  getHeaders(): object;
  removeHeader(name: string): unknown;
  send(payload?: string | Buffer | Readable | Error): RouteReply;
}
