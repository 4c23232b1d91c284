/** What a route declares about itself, and what the hooks of `@caucus/http` give its requests. */
import type { MemberCaller, Standing } from "@caucus/node/internal";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Access, Call } from "../admission/call.ts";
import type { Ticket } from "../admission/ticket.ts";
import type { AnswerRoom } from "./answer-room.ts";
import type { RouteReply, RouteRequest } from "./exchange.ts";

export type RouteAccess = "public" | Access;

/** A request as its handler gets it. */
export type HandledRequest = RouteRequest & { readonly room: AnswerRoom };

/** What a member needs to serve a route for an agent. Its `access` must be `credential` or `registry:node`. */
export interface RelayedRoute {
  /** The headers that the route reads. */
  readonly headers: readonly string[];
  /** Undefined if the route takes no body. Throws CaucusError for a bad one. */
  readonly readBody: ((bytes: Buffer) => unknown) | undefined;
  /** Whether a request with this body only reads, although its method says otherwise. */
  readonly onlyReads?: ((bytes: Buffer) => boolean) | undefined;
  handle(request: HandledRequest, reply: RouteReply): Promise<unknown>;
  /** Sends an error in the format of the route's API. */
  refuse(thrown: unknown, reply: RouteReply): unknown;
}

declare module "fastify" {
  interface RouteShorthandOptions {
    /** The server does not start if a route lacks this. */
    access?: RouteAccess;
  }
  interface FastifyContextConfig {
    /** A copy of the route's `access`, for hooks. */
    access?: RouteAccess;
    /** Whether agents without gossip call the route on their relays, in their own name. */
    isAskedByAgents?: boolean;
    /** Whether the route concerns only the node that is asked, so that another can't answer it. */
    isAboutNode?: boolean;
    /** Whether every node answers the route from its copy of the registry. */
    isOfRegistry?: boolean;
    /** Whether it is a route below `/v1`. */
    isOfConsul?: boolean;
    /** An agent asks it for its clients, and says with `FOR_CONSUL_HEADER` that one has come to `/v1`. */
    isForClients?: boolean;
    /** See {@link Arrival}. */
    isOpenToAcl?: boolean;
    /** Set on an agent for the routes whose requests it passes on. */
    isPassedOn?: boolean;
    /** An agent sends the requests for such a route over its relay, and all others over HTTP. */
    relayed?: RelayedRoute | undefined;
    /** The route changes nothing although its method is POST, so its handler may run again. */
    onlyReads?: boolean;
    /** Runs before the credential is judged, unlike `onRequest`. Returns the reply if it has answered. */
    screen?: (request: FastifyRequest, reply: FastifyReply) => FastifyReply | undefined;
    /** Executing a request twice does no harm, so an agent may try another member as for a read. */
    isRepeatable?: boolean;
    /** The route takes a body, but may do without, so it has no schema for it. */
    hasOptionalBody?: boolean;
    /** The route refuses parameters itself, so that its names do not become options of all others. */
    judgesOwnQuery?: boolean;
    /** The parameters of such a route, for the reference. */
    takes?: readonly string[];
  }
  interface FastifyRequest {
    /** The only way to keys and leases. Public routes have none. */
    caller: MemberCaller;
    /** Known before the body is read. */
    standing: Standing;
    /** Use `callOf`. */
    call: Call | undefined;
    ticket: Ticket;
    /** Set before the handler runs. */
    room: AnswerRoom;
  }
}

/** The `config` of routes that concern only the node that is asked. */
export const ABOUT_NODE = { isAboutNode: true } as const;

/** A browser sends its credential as a subprotocol: this, followed by the credential in base64url. */
export const BEARER_PROTOCOL = "caucus.bearer.";

/** Empty if the header has another scheme. Browsers can't set it for a WebSocket. */
export function bearerOf({ headers }: Pick<FastifyRequest, "headers">): string | undefined {
  const { authorization, "sec-websocket-protocol": protocols } = headers;
  if (authorization !== undefined) return /^bearer +(\S+)$/i.exec(authorization)?.[1] ?? "";
  const offered = protocols?.split(",").map((protocol) => protocol.trim());
  const encoded = offered?.find((protocol) => protocol.startsWith(BEARER_PROTOCOL));
  return encoded && Buffer.from(encoded.slice(BEARER_PROTOCOL.length), "base64url").toString();
}
