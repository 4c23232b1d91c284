/** What a route declares about itself, and what the hooks of `@caucus/http` give its requests. */
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Route } from "../context/route.ts";
import type { RouteReply, RouteRequest } from "./exchange.ts";

export type HttpRoute = Route<RouteRequest>;

/** What a member needs to serve a route for an agent. Its `access` must be `credential` or `registry:node`. */
export interface RelayedRoute {
  /** The headers that the route reads. */
  readonly headers: readonly string[];
  /** Undefined if the route takes no body. Throws CaucusError for a bad one. */
  readonly readBody: ((bytes: Buffer) => unknown) | undefined;
  /** Whether a request with this body only reads, although its method says otherwise. */
  readonly onlyReads?: ((bytes: Buffer) => boolean) | undefined;
  handle(request: RouteRequest, reply: RouteReply): Promise<unknown>;
  /** Sends an error in the format of the route's API. */
  refuse(thrown: unknown, reply: RouteReply): unknown;
}

declare module "fastify" {
  interface RouteShorthandOptions {
    /** These are the {@link Route}. Users' own Fastify must not require them. */
    access: HttpRoute["access"];
    kind: HttpRoute["kind"];
    servedBy?: HttpRoute["servedBy"];
    api?: HttpRoute["api"];
    effect?: HttpRoute["effect"];
    keyOf?: HttpRoute["keyOf"];
  }
  interface FastifyContextConfig {
    /** A copy of the route's declaration, for hooks. */
    declared?: HttpRoute;
    /** An agent sends the route's requests over its relay. With `json`, the member runs its ordinary handler. */
    relayed?: RelayedRoute | "json" | undefined;
    /** Runs before the credential is judged, unlike `onRequest`. Returns the reply if it has answered. */
    screen?: (request: FastifyRequest, reply: FastifyReply) => FastifyReply | undefined;
  }
  interface FastifyRequest {
    context: RouteRequest["context"];
    /** That of `context`: the only way to keys and leases. */
    readonly caller: RouteRequest["caller"];
    repeat: RouteRequest["repeat"];
  }
}

type Fields = Readonly<Record<string, unknown>> | null | undefined;

/** For `keyOf`: the key, prefix or lock that a request names in its path, its query or its body. */
function namedKey(request: RouteRequest): unknown {
  const [params, query, body] = [request.params, request.query, request.body] as Fields[];
  const inPath = params?.["*"] || params?.["name"] || params?.["key"];
  return inPath || query?.["key"] || query?.["prefix"] || query?.["from"] || body?.["key"] || "";
}

type Declared<Schema> = Omit<HttpRoute, "keyOf"> & { readonly schema: Schema };

/** Declares a plain route that members serve. */
export function plain<const Schema>(access: HttpRoute["access"], schema: Schema): Declared<Schema> {
  return { access, kind: "plain", schema };
}

/** Declares a plain route that concerns the node that is asked. */
export function ofNode<const Schema>(
  access: HttpRoute["access"],
  schema: Schema,
): Declared<Schema> {
  return { access, kind: "plain", servedBy: "node", schema };
}

/** The declarations that many routes share. */
export const PLAIN = { access: "credential", kind: "plain" } as const;
export const ON_KEY: Pick<Required<HttpRoute>, "access" | "keyOf" | "kind"> = {
  ...PLAIN,
  keyOf: namedKey,
};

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
