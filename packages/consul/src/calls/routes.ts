/** How a route of Consul's API is declared, and what its handler gets. */
import type { NodeInspection } from "@caucus/node";
import type { Server } from "@caucus/server";
import { type Waits, waitsOf } from "@caucus/server/internal";
import { invalid, OF_REGISTRY, refuseBadEncoding } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from "fastify";
import type { ConsulOptions } from "../options.ts";
import { Query } from "./query.ts";
import { NO_TOKEN_IN_URL } from "./refusals.ts";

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

export const TEXT_TYPE = "text/plain; charset=utf-8";
export const JSON_TYPE = "application/json";

export interface ConsulCall {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly query: Query;
  /** What stands for `*` in the path: decoded once, with its slashes. */
  readonly rest: string;
  readonly waits: Waits;
}

/** Returns what is sent as JSON, undefined for an empty answer, or the reply once that is sent. */
type Handler = (call: ConsulCall) => Promise<unknown>;

export interface ConsulRoute
  extends Pick<RouteShorthandOptions, "access" | "bodyLimit" | "config" | "onRequest"> {
  /** The parameters that it honours, besides those of all routes. */
  readonly takes?: readonly string[];
  /** The parameters that Consul honours on this route and Caucus does not, each with the reason. */
  readonly refuses?: Readonly<Record<string, string>>;
}

/** Declares routes below `/v1`. By default, every node answers them from its copy of the registry. */
export class ConsulRoutes {
  readonly #app: FastifyInstance;
  readonly #prefix: string;
  readonly #datacenter: string;
  readonly #waits: Waits;

  constructor(app: FastifyInstance, prefix: string, { config, server }: ConsulContext) {
    this.#datacenter = config.consul.datacenter;
    this.#waits = waitsOf(server);
    this.#app = app;
    this.#prefix = prefix;
  }

  /** `line` is a method and a path, such as `GET health/service/*`. */
  add(line: string, route: ConsulRoute, handle: Handler): void {
    const [method, path] = line.split(" ") as ["GET" | "PUT" | "DELETE", string];
    const {
      access = OF_REGISTRY.access,
      bodyLimit,
      config = OF_REGISTRY.config,
      onRequest = [],
      refuses = {},
      takes = [],
    } = route;
    const [datacenter, waits] = [this.#datacenter, this.#waits];
    this.#app.route({
      method,
      url: `${this.#prefix}/v1/${path}`,
      access,
      onRequest,
      ...(bodyLimit === undefined ? {} : { bodyLimit }),
      config: { ...config, judgesOwnQuery: true, hasOptionalBody: bodyLimit !== undefined },
      async handler(request, reply) {
        if (request.url.includes("%")) await refuseBadEncoding(request);
        const given = request.query as Readonly<Record<string, unknown>>;
        if (given["token"]) throw invalid(NO_TOKEN_IN_URL);
        for (const name in refuses) if (name in given) throw invalid(refuses[name] as string);
        const query = new Query(request, takes, datacenter);
        const { "*": rest = "" } = request.params as { readonly "*"?: string };
        // A reply can be awaited, and then gives undefined once it is sent.
        const answer = await handle({ request, reply, query, rest, waits });
        if (reply.sent || reply.raw.headersSent || reply.raw.destroyed) return reply;
        return answer === undefined ? reply.send() : reply.type(JSON_TYPE).send(query.json(answer));
      },
    });
  }
}

/** `contactMs` is how old the answer may be. */
export function setIndex(
  reply: FastifyReply,
  index: number,
  hasLeader: boolean,
  contactMs = 0,
): void {
  reply.header("x-consul-index", index).header("x-consul-knownleader", String(hasLeader));
  reply.header("x-consul-lastcontact", Math.round(contactMs));
}

/** It does not tell whether anything was left out, which would show what exists. */
export function setFiltered(reply: FastifyReply): void {
  reply.header("x-consul-results-filtered-by-acls", "true");
}
