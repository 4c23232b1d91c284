import { listRefusalsSchema } from "@caucus/api";
import type { Server } from "@caucus/server";
import { plain } from "@caucus/server/internal/http";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerRefusals(app: TypedApp, { config: { access }, refusals }: Server): void {
  app.get("/api/auth/refusals", plain("cluster:view", listRefusalsSchema), async () => ({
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
