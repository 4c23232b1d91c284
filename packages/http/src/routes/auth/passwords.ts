/** H103: the routes that take a password. An agent does not pass them on, because it would see it. */
import { putPasswordSchema, signInSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { type AccessControl, isUserName, USER_PREFIXES } from "@caucus/node";
import { changeAuth, type Passwords } from "@caucus/server";
import { invalid, ofNode, quote } from "@caucus/server/http";
import { callOf } from "../../auth/calls.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

const SIGN_IN_TTL_MS = 300_000;

export function canHavePassword(name: string): boolean {
  return name.startsWith(USER_PREFIXES.password) && isUserName(name);
}

export function registerPasswordRoutes(app: TypedApp, parts: RouteContext): void {
  app.put(
    "/api/auth/users/:name/password",
    ofNode("auth:manage", putPasswordSchema),
    async ({ body, caller, context, params: { name }, raw }) => {
      const { access, passwords } = partsOf(parts);
      if (!canHavePassword(name))
        throw invalid(`only user:NAME can have a password, not ${quote(name)}`);
      const password =
        body.password === null ? undefined : await passwords.hash(raw.socket, body.password);
      const revision = await changeAuth(access, caller, context.options, () => {
        const user = access.read("user", name);
        if (user !== undefined) return { puts: [{ ...user, password }] };
        throw new CaucusError("not_found", `there is no user ${quote(name)}`, {
          outcome: "not_applied",
        });
      });
      return { revision };
    },
  );
  app.post(
    "/api/auth/sign-in",
    { access: "public", kind: "auth", schema: signInSchema, servedBy: "node" },
    async (request, reply) => {
      const { name, password, ttl_ms: ttlMs = SIGN_IN_TTL_MS } = request.body;
      const { context } = request;
      const { passwords } = partsOf(parts);
      const signedIn = await passwords.signIn(callOf(request), { name, password, ttlMs, context });
      reply.header("cache-control", "no-store");
      return { token: signedIn.token, expires_at_ms: signedIn.expiresAtMs };
    },
  );
}

function partsOf({ config: { access }, server: { passwords } }: RouteContext): {
  readonly access: AccessControl;
  readonly passwords: Passwords;
} {
  if (access !== undefined && passwords !== undefined) return { access, passwords };
  throw new CaucusError("conflict", "only a member with a secret takes passwords", {
    outcome: "not_applied",
  });
}
