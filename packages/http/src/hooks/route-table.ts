import { RELAY_PATH } from "@caucus/agent";
import { assert } from "@caucus/base";
import { isUrgent } from "@caucus/server";
import {
  type HttpRoute,
  type Problem,
  problemOf,
  type RouteRequest,
  sendProblem,
} from "@caucus/server/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";

/** A dialect, as far as it refuses unknown paths in its own format. */
interface Dialect {
  refuse?(path: string, problem: Problem, reply: FastifyReply): FastifyReply | undefined;
}

export interface DeclaredRoute extends HttpRoute {
  readonly method: string;
  readonly url: string;
}

/** Stands for a path that has no route. */
export const UNKNOWN_ROUTE: HttpRoute = { access: "public", kind: "plain", servedBy: "node" };

/** Enough for the path of a heartbeat, whose names may be percent-encoded. */
const REQUEST_LINE_BYTES = 2_048;

/** For a route of the kind `wait`. A client that takes a stream of events waits for a lock. */
export function asksToWait({ headers, query }: Pick<RouteRequest, "headers" | "query">): boolean {
  const given = query as object;
  const takesEvents = headers.accept?.includes("text/event-stream") === true;
  return "wait" in given || "index" in given || "hash" in given || takesEvents;
}

/** H100: what each route declares. Make it before the routes are registered. */
export class RouteTable {
  readonly all: DeclaredRoute[] = [];
  readonly #dialects: readonly Dialect[];

  constructor(app: FastifyInstance, dialects: readonly Dialect[]) {
    this.#dialects = dialects;
    app.addHook("onRoute", (route) => {
      const { access, api, effect, keyOf, kind, method, servedBy = "member", url } = route;
      assert(
        access !== undefined && kind !== undefined,
        `${method} ${url} must declare its access and its kind`,
      );
      const declared = { access, kind, servedBy, api, effect, keyOf } as HttpRoute;
      route.config = { ...route.config, declared };
      for (const name of [method].flat()) this.all.push({ ...declared, method: name, url });
    });
  }

  /** Judges a connection by its first bytes, while all slots for clients are busy. */
  urgencyOf(bytes: Buffer): "probe" | "urgent" | undefined {
    const [, verb, path = ""] =
      /^(\w+) ([^ ?]+)[ ?]/.exec(bytes.toString("latin1", 0, REQUEST_LINE_BYTES)) ?? [];
    // The relay of an agent carries the renewals of its clients' sessions.
    if (verb === "GET" && path === RELAY_PATH) return "urgent";
    for (const route of this.all) {
      const urgency = route.kind === "probe" ? "probe" : isUrgent(route) ? "urgent" : undefined;
      if (urgency && route.method === verb && matches(route.url, path)) return urgency;
    }
    return undefined;
  }

  /** Answers unknown paths with 404 and wrong methods with 405 and `Allow`, before any body is read. */
  refuseUnknown(request: FastifyRequest, reply: FastifyReply): FastifyReply | undefined {
    if (!request.is404) return undefined;
    const path = (request.raw.url ?? "").split("?", 1)[0] ?? "";
    const allowed = [
      ...new Set(this.all.filter(({ url }) => matches(url, path)).map(({ method }) => method)),
    ].sort();
    const shown = path.slice(0, 100);
    if (allowed.length === 0) {
      const isOfEtcd = /^\/v3(beta|alpha)?\//.test(path);
      const hint = isOfEtcd
        ? "etcd's API is on the port of --etcd-addr"
        : "GET /spec lists the API";
      const detail = `there is no ${shown}; ${hint}`;
      return this.#refuse(reply, path, problemOf("not_found", detail));
    }
    const list = allowed.join(", ");
    reply.header("allow", list);
    const detail = `${shown} does not support ${request.method}, only ${list}`;
    return this.#refuse(reply, path, problemOf("method_not_allowed", detail));
  }

  #refuse(reply: FastifyReply, path: string, problem: Problem): FastifyReply {
    const isTold = this.#dialects.some((one) => one.refuse?.(path, problem, reply) !== undefined);
    return isTold ? reply : sendProblem(reply, problem);
  }
}

function matches(url: string, path: string): boolean {
  if (url.endsWith("/*")) return path.startsWith(url.slice(0, -1));
  if (!url.includes(":")) return url === path;
  const given = path.split("/");
  const parts = url.split("/");
  return (
    parts.length === given.length &&
    parts.every((part, place) => part === given[place] || part.startsWith(":"))
  );
}
