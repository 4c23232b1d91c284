/** etcd's gateway offers each of its streams as a WebSocket, and leaves out numbers that are 0. */
import { base64, post } from "../product/etcd-system.ts";
import { askJson, type LeaseApi, openSocket } from "./lease-api.ts";

export const ETCD_LEASES: LeaseApi = {
  grant: (lease, key, ttlMs) => [
    post("/v3/lease/grant", { ID: lease, TTL: ttlMs / 1_000 }),
    post("/v3/kv/put", { key: base64(key), lease }),
  ],
  async leader(node) {
    return ((await askJson(node, "/v3/maintenance/status", {})) as { leader?: string }).leader;
  },
  async connect(node, prefix, ended) {
    const watch = await openSocket(node, "/v3/watch");
    watch.on("message", (data) => {
      for (const _ of String(data).matchAll(/"DELETE"/g)) ended();
    });
    watch.send(JSON.stringify({ create_request: rangeOf(prefix) }));
    const renewals = await openSocket(node, "/v3/lease/keepalive");
    return {
      renew(leases) {
        for (const lease of leases) renewals.send(JSON.stringify({ ID: lease }));
      },
      close() {
        watch.close();
        renewals.close();
      },
    };
  },
  async count(node, prefix) {
    const answer = await askJson(node, "/v3/kv/range", { ...rangeOf(prefix), count_only: true });
    return Number((answer as { count?: string }).count ?? 0);
  },
};

/** `prefix` ends with a slash, after which "0" is the next character. */
function rangeOf(prefix: string): object {
  return { key: base64(prefix), range_end: base64(`${prefix.slice(0, -1)}0`) };
}
