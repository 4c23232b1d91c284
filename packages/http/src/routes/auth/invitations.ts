/** H122: invitations. An agent does not pass these routes on, because it would see the secret. */
import { hash } from "node:crypto";
import { TLSSocket } from "node:tls";
import { INVITATION_TTL_MS, inviteSchema, redeemSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import type { AccessControl, TokenRecord } from "@caucus/node";
import {
  type ClusterSecret,
  createInvitation,
  type SecretRing,
  verifyInvitationCode,
} from "@caucus/security";
import { ofNode, raftStatus } from "@caucus/server/http";
import { type RecordStep, stepRecorder } from "../../auth/audit-requests.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

/** Enough to find one that runs, and few enough to keep the line short. */
const MEMBERS_NAMED = 5;

export function registerInvitationRoutes(app: TypedApp, context: RouteContext): void {
  app.post(
    "/api/auth/invitations",
    ofNode("auth:manage", inviteSchema),
    async ({ body, caller }, reply) => {
      const { access, secret } = inviterOf(context);
      const members = raftStatus(context.node).configuration.members.slice(0, MEMBERS_NAMED);
      const { id, text } = createInvitation(secret, {
        api: members.map(({ apiAddress }) => apiAddress),
        rpc: members.map(({ rpcAddress }) => rpcAddress),
      });
      const createdAtMs = access.dateMs();
      const expiresAtMs = createdAtMs + (body.ttl_ms ?? INVITATION_TTL_MS.default);
      const record: TokenRecord = {
        kind: "token",
        name: id,
        label: "invitation",
        hash: hash("sha256", text),
        roles: [],
        isInvitation: true,
        createdAtMs,
        expiresAtMs,
        usedAtMs: 0,
      };
      await caller.keyValues.write({ kind: "put-auth-record", record });
      reply.header("cache-control", "no-store");
      return { invitation: text, id, expires_at_ms: expiresAtMs };
    },
  );
  app.post(
    "/api/auth/invitations/redeem",
    { ...ofNode("public", redeemSchema), kind: "enrollment" },
    async (request, reply) => {
      const { body, ip, raw } = request;
      const { access, ring, secret } = inviterOf(context);
      if (!(raw.socket instanceof TLSSocket))
        throw new CaucusError(
          "permission_denied",
          "the secret is only sent over TLS: use https://",
        );
      // A made-up code costs no round of heartbeats.
      const id = verifyInvitationCode(secret, body.code);
      const audit = stepRecorder(context.server.auditor, request, { id });
      if (id === undefined || !(await useUp(access, id, audit))) {
        await audit("denied");
        throw new CaucusError(
          "permission_denied",
          "the invitation is not valid: it was used, revoked or altered, or has expired",
        );
      }
      await audit("allowed");
      context.config.logger.warn("gave the secret to the holder of an invitation", {
        id,
        address: ip,
      });
      reply.header("cache-control", "no-store");
      return { secrets: ring.map((each) => each.reveal()) };
    },
  );
}

/** Of all who try this for one invitation, on whichever nodes, only one deletes its record. */
async function useUp(access: AccessControl, name: string, audit: RecordStep): Promise<boolean> {
  await access.catchUp();
  const record = access.read("token", name);
  if (record?.isInvitation !== true || record.expiresAtMs <= access.dateMs()) return false;
  await audit("attempted");
  const { result } = await access.writeAsMember({
    kind: "delete-auth-record",
    table: "token",
    name,
  });
  return result.kind === "done" && result.count === 1;
}

interface Inviter {
  readonly access: AccessControl;
  readonly ring: SecretRing;
  readonly secret: ClusterSecret;
}

function inviterOf({ config: { access, security } }: RouteContext): Inviter {
  const ring = security?.ring;
  if (access !== undefined && ring?.[0].kind === "cluster")
    return { access, ring, secret: ring[0] };
  throw new CaucusError("conflict", "only a member with a secret handles invitations", {
    outcome: "not_applied",
  });
}
