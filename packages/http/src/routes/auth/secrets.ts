import { caSchema, secretsSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { formatKeyId, type NodeSecurity } from "@caucus/security";
import { ofNode } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { registerInvitationRoutes } from "./invitations.ts";
import { registerPasswordRoutes } from "./passwords.ts";

export function registerSecretRoutes(app: TypedApp, context: RouteContext): void {
  registerInvitationRoutes(app, context);
  registerPasswordRoutes(app, context);
  app.get(
    "/api/ca",
    { ...ofNode("public", caSchema), kind: "enrollment" },
    async (_request, reply) => {
      const { authorities } = securityOf(context);
      return reply.type("text/plain").send(authorities);
    },
  );
  app.get("/api/secrets", ofNode("cluster:view", secretsSchema), async () => {
    const security = securityOf(context);
    return {
      mode: security.mode,
      secrets: security.ring.map(({ keyId }) => ({
        id: formatKeyId(keyId),
        connections: security.connectionsUnder(keyId),
      })),
      plain_connections: security.counts().plaintextOpen,
    };
  });
}

function securityOf({ config: { security } }: RouteContext): NodeSecurity {
  if (security === undefined) throw new CaucusError("not_found", "this node runs without a secret");
  return security;
}
