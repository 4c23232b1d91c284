/** E60: the health port stands in for etcd's `--listen-metrics-urls`, so it answers etcd's health checks. */
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../../options.ts";
import { healthOf } from "./health.ts";

/** Returns what answers the request, if that is one of etcd's health checks. */
export function etcdProbeOf(
  { etcdProbes, service }: HttpServerConfig,
  { method, url }: FastifyRequest,
): ((reply: FastifyReply) => FastifyReply) | undefined {
  const [path = "", search] = url.split("?", 2);
  if (!etcdProbes?.paths.includes(path) || (method !== "GET" && method !== "HEAD"))
    return undefined;
  const query = new URLSearchParams(search);
  // Our own API has these two as well, and its clients read their JSON.
  const isShared = path === "/livez" || path === "/readyz";
  if (isShared && !query.has("verbose") && !query.has("exclude")) return undefined;
  return (reply) => {
    etcdProbes
      .answer(path, query)
      .then(({ status, text }) => {
        if (path !== "/health") return void reply.code(status).send(text);
        const { body, isBroken } = healthOf(service);
        const stopped = isBroken && status === 200 ? { health: "false", reason: body.status } : {};
        // The schema of our own route would drop etcd's fields from an object.
        const both = JSON.stringify({ ...JSON.parse(text), ...stopped, ...body });
        reply
          .code(isBroken ? 503 : status)
          .type("application/json")
          .send(both);
      })
      .catch((thrown: unknown) => void reply.send(thrown));
    return reply;
  };
}
