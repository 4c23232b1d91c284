import { type Problem, problemOf, sendProblem } from "@caucus/server/internal/http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";

/** A dialect, as far as it refuses unknown paths in its own format. */
interface Dialect {
  refuse?(path: string, problem: Problem, reply: FastifyReply): FastifyReply | undefined;
}

/** The methods of all routes that are registered later. */
export class RouteTable {
  readonly #dialects: readonly Dialect[];
  readonly #methods = new Map<string, Set<string>>();

  constructor(app: FastifyInstance, dialects: readonly Dialect[]) {
    this.#dialects = dialects;
    app.addHook("onRoute", ({ url, method }) => {
      const known = this.#methods.get(url) ?? new Set<string>();
      for (const name of Array.isArray(method) ? method : [method]) known.add(name);
      this.#methods.set(url, known);
    });
  }

  /** Answers unknown paths with 404 and wrong methods with 405 and `Allow`, before any body is read. */
  refuseUnknown(request: FastifyRequest, reply: FastifyReply): FastifyReply | undefined {
    if (!request.is404) return undefined;
    const path = (request.raw.url ?? "").split("?", 1)[0] ?? "";
    const allowed = methodsAt(this.#methods, path);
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

function methodsAt(methods: ReadonlyMap<string, ReadonlySet<string>>, path: string): string[] {
  const found = new Set<string>();
  for (const [url, names] of methods) {
    if (matches(url, path)) for (const name of names) found.add(name);
  }
  return [...found].sort();
}

function matches(url: string, path: string): boolean {
  if (url.endsWith("/*")) return path.startsWith(url.slice(0, -1));
  const given = path.split("/");
  const parts = url.split("/");
  return (
    parts.length === given.length &&
    parts.every((part, place) => part === given[place] || part.startsWith(":"))
  );
}
