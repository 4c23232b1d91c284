/** How a route of Consul's API is declared, and what its handler gets. */
import type { NodeInspection, Right } from "@caucus/node";
import type { Server, Waits } from "@caucus/server";
import {
  type HttpRoute,
  hasCertificate,
  invalid,
  type RelayedRoute,
  type RouteReply,
  type RouteRequest,
  refuseBadEncoding,
} from "@caucus/server/http";
import type { FastifyInstance, FastifyRequest, RouteShorthandOptions } from "fastify";
import type { ConsulOptions } from "../options.ts";
import { sendError } from "./errors.ts";
import { Query } from "./query.ts";
import { KnownRefusal, NO_TOKEN_IN_URL } from "./refusals.ts";
import { adoptToken } from "./sent-token.ts";

/** The settings of the node and of its HTTP port that these routes go by. */
export type ConsulConfig = Server["config"] & {
  readonly bodyLimitBytes: number;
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
    Pick<RouteShorthandOptions, "bodyLimit" | "exposeHeadRoute" | "onRequest">,
    Pick<RelayedRoute, "onlyReads"> {
  /** The parameters that it honours, besides those of all routes. */
  readonly takes?: readonly string[];
  /** The parameters that Consul honours on this route and Caucus does not, each with the reason. */
  readonly refuses?: Readonly<Record<string, string>>;
  /** For a login, whose client may still send the token that has ended. */
  readonly ignoresToken?: boolean;
  /** For the reference: what the handler requires beyond `access`. */
  readonly handlerRequires?: Right;
}

/** Declares routes below `/v1`. */
export class ConsulRoutes {
  readonly #app: FastifyInstance;
  readonly #prefix: string;
  readonly #context: ConsulContext;
  readonly #readBody: RelayedRoute["readBody"];

  /** The routes on keys and sessions, which agents relay, get a `readBody` that reads like the parser of `app`. */
  constructor(
    app: FastifyInstance,
    prefix: string,
    context: ConsulContext,
    readBody?: RelayedRoute["readBody"],
  ) {
    this.#readBody = readBody;
    this.#context = context;
    this.#app = app;
    this.#prefix = prefix;
  }

  /** `line` is a method and a path, such as `GET health/service/*`. */
  add(line: string, route: ConsulRoute, handle: Handler): void {
    const [method, path] = line.split(" ") as ["GET" | "PUT" | "POST" | "DELETE", string];
    const { bodyLimit, ignoresToken = false, onlyReads, refuses = {}, takes = [] } = route;
    const { config, server } = this.#context;
    const { waits } = server;
    const handler: RelayedRoute["handle"] = async (request, reply) => {
      if (request.url.includes("%")) await refuseBadEncoding(request);
      const given = request.query as Readonly<Record<string, unknown>>;
      if (given["token"]) throw refusalOfTokenInUrl(request);
      for (const name in refuses) if (name in given) throw invalid(refuses[name] as string);
      const query = new Query(request, takes, config.consul.datacenter);
      const { "*": rest = "" } = request.params as { readonly "*"?: string };
      // Fastify's reply can be awaited, and then gives undefined once it is sent.
      const answer = await handle({ request, reply, query, rest, waits });
      if (answer === reply || reply.sent || reply.raw.headersSent || !request.context.isOpen)
        return reply;
      return answer === undefined ? reply.send() : reply.type(JSON_TYPE).send(query.json(answer));
    };
    const screen = (request: FastifyRequest): undefined => {
      const { headers } = request;
      adoptToken(request, config, ignoresToken);
      // Fastify refuses a malformed type, and here none has a meaning.
      if (headers["content-type"] !== undefined)
        headers["content-type"] = "application/octet-stream";
    };
    const isOfStore = this.#readBody !== undefined;
    const refuse: RelayedRoute["refuse"] = (thrown, reply) => sendError(thrown, reply, isOfStore);
    const readBody = bodyLimit === undefined ? undefined : this.#readBody;
    const relayed = { headers: READ_HEADERS, readBody, onlyReads, handle: handler, refuse };
    this.#app.route({
      method,
      url: `${this.#prefix}/v1/${path}`,
      ...route,
      api: "consul",
      config: { screen, relayed: isOfStore ? relayed : undefined },
      errorHandler: (thrown, _request, reply) => refuse(thrown, reply),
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
