import { listRefusalsSchema } from "@caucus/api";
import { hasRaft, type Server } from "@caucus/server";
import { ofNode } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerRefusals(app: TypedApp, { config, refusals }: Server): void {
  const { access, service } = config;
  app.get("/api/auth/refusals", ofNode("cluster:view", listRefusalsSchema), async () => ({
    of_agent: !hasRaft(service),
    clients: refusals.clients.list().map(({ action, address, agoMs, count, user = null, why }) => ({
      address,
      user,
      why,
      action,
      count,
      ago_ms: agoMs,
    })),
    expiring:
      access?.expiring.list().map(({ address, expiresAtMs, name, usedAtMs, user }) => ({
        address,
        user,
        credential: name,
        expires_in_ms: Math.round(expiresAtMs - access.dateMs()),
        used_ago_ms: access.dateMs() - usedAtMs,
      })) ?? [],
  }));
}
