import type { WriteBody } from "@caucus/api";
import type { Transport } from "@caucus/client";

/**
 * Sends a client's writes as `PUT /api/kv?ttl_ms=`, the one route that grants a lease and writes the
 * key in a single step. With two steps, each write would leave a lease behind, and a repetition
 * within a session would grant another. Failover, sessions and errors stay those of the client.
 */
export function withExpiringWrites(transport: Transport, ttlMs: number): Transport {
  return {
    subscribe: (...given) => transport.subscribe(...given),
    send(request) {
      const url = new URL(request.url);
      if (url.pathname !== "/api/write") return transport.send(request);
      const { encoding = "utf-8", key, value }: WriteBody = JSON.parse(request.body ?? "");
      url.pathname = "/api/kv/";
      url.searchParams.set("key", key);
      url.searchParams.set("ttl_ms", `${ttlMs}`);
      return transport.send({
        ...request,
        method: "PUT",
        url: url.href,
        headers: { ...request.headers, "content-type": "application/octet-stream" },
        // The transport of Node.js hands the body to node:http, which also takes bytes.
        body: Buffer.from(value, encoding) as unknown as string,
      });
    },
  };
}
