/** How a route of Consul's API is declared, and what its handler gets. */
import type { NodeInspection } from "@caucus/node";
import type { Server } from "@caucus/server";
import type { Waits } from "@caucus/server/internal";
import {
  type HttpRoute,
  hasCertificate,
  invalid,
  type RelayedRoute,
  type RouteReply,
  type RouteRequest,
  refuseBadEncoding,
} from "@caucus/server/internal/http";
import type { FastifyInstance, RouteShorthandOptions } from "fastify";
import type { ConsulOptions } from "../options.ts";
import { sendError } from "./errors.ts";
import { Query } from "./query.ts";
import { KnownRefusal, NO_TOKEN_IN_URL } from "./refusals.ts";

/** The settings of the node and of its HTTP port that these routes go by. */
export type ConsulConfig = Server["config"] & {
  readonly bodyLimitBytes: number;
  readonly connectionTimeoutMs: number;
  readonly forwardWrites: boolean;
  readonly consul: Required<ConsulOptions>;
};

export interface ConsulContext {
  readonly config: ConsulConfig;
  readonly node: NodeInspection;
  readonly server: Server;
}

/** Tells a member which agent was asked. It proves nothing: any client may name any node. */
export const NODE_HEADER = "caucus-node";
const READ_HEADERS = [NODE_HEADER, "x-consul-namespace", "x-consul-partition"];

export const JSON_TYPE = "application/json";

export interface ConsulCall {
  readonly request: RouteRequest;
  readonly reply: RouteReply;
  readonly query: Query;
  /** What stands for `*` in the path: decoded once, with its slashes. */
  readonly rest: string;
  readonly waits: Waits;
}

/** Returns what is sent as JSON, undefined for an empty answer, or the reply once that is sent. */
type Handler = (call: ConsulCall) => Promise<unknown>;

export interface ConsulRoute
  extends HttpRoute,
    Pick<RouteShorthandOptions, "bodyLimit" | "config" | "exposeHeadRoute" | "onRequest">,
    Pick<RelayedRoute, "onlyReads"> {
  /** The parameters that it honours, besides those of all routes. */
  readonly takes?: readonly string[];
  /** The parameters that Consul honours on this route and Caucus does not, each with the reason. */
  readonly refuses?: Readonly<Record<string, string>>;
}

/** Declares routes below `/v1`. */
export class ConsulRoutes {
  readonly #app: FastifyInstance;
  readonly #prefix: string;
  readonly #datacenter: string;
  readonly #waits: Waits;
  readonly #readBody: RelayedRoute["readBody"];

  /** With `readBody`, which must read like the parser of `app`, agents relay the routes. */
  constructor(
    app: FastifyInstance,
    prefix: string,
    { config, server }: ConsulContext,
    readBody?: RelayedRoute["readBody"],
  ) {
    this.#readBody = readBody;
    this.#datacenter = config.consul.datacenter;
    this.#waits = server.waits;
    this.#app = app;
    this.#prefix = prefix;
  }

  /** `line` is a method and a path, such as `GET health/service/*`. */
  add(line: string, route: ConsulRoute, handle: Handler): void {
    const [method, path] = line.split(" ") as ["GET" | "PUT" | "POST" | "DELETE", string];
    const { onlyReads, refuses = {}, takes = [], ...options } = route;
    const [datacenter, waits] = [this.#datacenter, this.#waits];
    const handler: RelayedRoute["handle"] = async (request, reply) => {
      if (request.url.includes("%")) await refuseBadEncoding(request);
      const given = request.query as Readonly<Record<string, unknown>>;
      if (given["token"]) throw refusalOfTokenInUrl(request);
      for (const name in refuses) if (name in given) throw invalid(refuses[name] as string);
      const query = new Query(request, takes, datacenter);
      const { "*": rest = "" } = request.params as { readonly "*"?: string };
      // Fastify's reply can be awaited, and then gives undefined once it is sent.
      const answer = await handle({ request, reply, query, rest, waits });
      if (answer === reply || reply.sent || reply.raw.headersSent || !request.context.isOpen)
        return reply;
      return answer === undefined ? reply.send() : reply.type(JSON_TYPE).send(query.json(answer));
    };
    const hasOptionalBody = route.bodyLimit !== undefined;
    const readBody = hasOptionalBody ? this.#readBody : undefined;
    const relayed = this.#readBody && {
      headers: READ_HEADERS,
      readBody,
      onlyReads,
      handle: handler,
      refuse: sendError,
    };
    this.#app.route({
      method,
      url: `${this.#prefix}/v1/${path}`,
      ...options,
      config: {
        ...route.config,
        isOfConsul: true,
        judgesOwnQuery: true,
        takes,
        hasOptionalBody,
        relayed,
      },
      handler,
    });
  }
}

/** A client whose only credential is refused must not be served as the anonymous one. */
function refusalOfTokenInUrl(request: RouteRequest): Error {
  const hasAnother = request.headers.authorization !== undefined || hasCertificate(request);
  return hasAnother
    ? invalid(NO_TOKEN_IN_URL)
    : new KnownRefusal(403, `Permission denied: ${NO_TOKEN_IN_URL}`);
}

/** `contactMs` is how old the answer may be. */
export function setIndex(
  reply: RouteReply,
  index: number,
  hasLeader: boolean,
  contactMs = 0,
): void {
  reply.header("x-consul-index", index).header("x-consul-knownleader", String(hasLeader));
  reply.header("x-consul-lastcontact", Math.round(contactMs));
}

/**
 * Says that rights could have left something out: whether they have would show what exists. As in
 * Consul, the anonymous token is not told.
 */
export function setFiltered(reply: RouteReply): void {
  if (reply.request.context.standing === "user")
    reply.header("x-consul-results-filtered-by-acls", "true");
}
