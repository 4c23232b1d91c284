import { askJson, type LeaseApi, openSocket } from "./lease-api.ts";

export const CAUCUS_LEASES: LeaseApi = {
  grant: (lease, key, ttlMs) => [
    { method: "PUT", path: `/api/kv/${key}?lease=${lease}&ttl_ms=${ttlMs}`, body: "" },
  ],
  async leader(node) {
    const { leader } = (await askJson(node, "/api/cluster")) as { leader: { id: number } | null };
    return leader?.id.toString();
  },
  async connect(node, prefix, ended) {
    const socket = await openSocket(node, "/api/socket");
    socket.on("message", (data) => {
      if (String(data).includes('"expired"')) ended();
    });
    socket.send(JSON.stringify({ kind: "watch", id: "ends", prefix }));
    return {
      renew: (leases) => socket.send(JSON.stringify({ kind: "renew", leases: leases.map(String) })),
      close: () => socket.close(),
    };
  },
  async count(node, prefix) {
    const answer = await askJson(node, `/api/kv?prefix=${prefix}&count_only=true`);
    return (answer as { count: number }).count;
  },
};
