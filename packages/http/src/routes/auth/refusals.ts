import { listRefusalsSchema } from "@caucus/api";
import type { Server } from "@caucus/server";
import { refusedClientsOf } from "@caucus/server/internal";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerRefusals(app: TypedApp, { refusals }: Server): void {
  app.get(
    "/api/auth/refusals",
    { access: "cluster:view", schema: listRefusalsSchema },
    async () => ({
      clients: refusedClientsOf(refusals)
        .list()
        .map(({ action, address, agoMs, count, user = null, why }) => ({
          address,
          user,
          why,
          action,
          count,
          ago_ms: agoMs,
        })),
    }),
  );
}
