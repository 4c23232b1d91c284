/**
 * The part of Fastify's request and reply that a route may use if agents relay it. A member serves a
 * relayed request without HTTP, and gives the route its own objects of these shapes.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { MemberCaller, Standing } from "@caucus/node/internal";
import type { Call } from "../admission/call.ts";
import type { Ticket } from "../admission/ticket.ts";
import type { Channel } from "../memory/memory-pool.ts";

export interface RouteRequest {
  readonly id: string;
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly params: unknown;
  readonly query: unknown;
  readonly body: unknown;
  readonly raw: { readonly socket: Channel };
  readonly routeOptions: {
    readonly url: string | undefined;
    readonly bodyLimit: number;
    readonly config: {
      readonly access?: string;
      readonly onlyReads?: boolean;
      readonly isOfConsul?: boolean;
      readonly isForClients?: boolean;
      readonly isOpenToAcl?: boolean;
    };
  };
  readonly ws?: boolean;
  readonly ticket: Ticket;
  readonly call: Call | undefined;
  readonly caller: MemberCaller;
  readonly standing: Standing;
}

export interface RouteReply {
  readonly request: RouteRequest;
  readonly raw: OpenAnswer;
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

/** An answer as Node.js has it. It closes when it is sent, or when its client has gone. */
export interface OpenAnswer {
  readonly req: { readonly headers: IncomingHttpHeaders };
  readonly closed: boolean;
  readonly destroyed: boolean;
  readonly headersSent: boolean;
  setHeader(name: string, value: number): unknown;
  once(event: "close", listener: () => void): unknown;
  off(event: "close", listener: () => void): unknown;
}
