/** The routes for leases. */
import { isUtf8 } from "node:buffer";
import {
  type FromSchema,
  grantLeaseSchema,
  keepAliveSchema,
  LIST_LIMIT_DEFAULT,
  listLeasesSchema,
  revokeLeaseSchema,
  showLeaseSchema,
} from "@caucus/api";
import { LEASE_TTL_MAX_MS, LEASE_TTL_MIN_MS, type LeaseReading, lockDelayMsOf } from "@caucus/node";
import { firstAfter, integerOf, leaseId, plain } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import { writeOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

export const LEASE_TTL_MS: readonly [number, number] = [LEASE_TTL_MIN_MS, LEASE_TTL_MAX_MS];

type SessionBody = FromSchema<
  (typeof showLeaseSchema.response)[200]["properties"]["consul_session"]
>;

export function registerLeaseRoutes(app: TypedApp, { config }: RouteContext): void {
  app.post("/api/leases", plain("credential", grantLeaseSchema), async (request) => {
    const { id, ttl_ms } = request.body;
    integerOf("ttl_ms", ttl_ms, LEASE_TTL_MS);
    const lease = id === undefined ? 0n : leaseId(id, "id");
    const command = { kind: "grant-lease", lease, ttlMs: ttl_ms } as const;
    const { result } = await request.caller.keyValues.write(command, writeOptions(request, config));
    return { id: result.kind === "lease" ? result.lease.toString() : "", ttl_ms };
  });

  app.get(
    "/api/leases",
    plain("leases:manage", listLeasesSchema),
    async ({ caller, context, query }) => {
      const after = query.after === undefined ? 0n : leaseId(query.after, "after");
      const listing = await caller.leases.listLeases(
        after,
        Number(query.limit ?? LIST_LIMIT_DEFAULT),
        context.options,
      );
      return {
        leases: listing.leases.map(({ keyCount, lease, ttlMs }) => {
          return { id: lease.toString(), ttl_ms: ttlMs, key_count: keyCount };
        }),
        more: listing.hasMore,
        revision: listing.revision,
      };
    },
  );

  app.get(
    "/api/leases/:id",
    plain("credential", showLeaseSchema),
    async ({ caller, context, params, query }) => {
      const lease = leaseId(params.id, "id");
      const from = firstAfter(query.after, query.after_encoding);
      const keys = { from, limit: Number(query.limit ?? LIST_LIMIT_DEFAULT) };
      const reading = await caller.leases.getLease(lease, keys, context.options);
      const encoding = encodingOf(reading.keys);
      return {
        id: params.id,
        ttl_ms: reading.ttlMs,
        remaining_ms: reading.remainingMs,
        key_count: reading.keyCount,
        keys: reading.keys.map((key) => Buffer.from(key).toString(encoding)),
        key_encoding: encoding,
        more: reading.nextKey !== undefined,
        revision: reading.revision,
        consul_session: reading.consulSession && sessionBody(reading.consulSession),
      };
    },
  );

  app.delete("/api/leases/:id", plain("credential", revokeLeaseSchema), async (request) => {
    const lease = leaseId(request.params.id, "id");
    const command = { kind: "end-lease", lease, expiredGrant: undefined } as const;
    const { result } = await request.caller.keyValues.write(command, writeOptions(request, config));
    return { deleted: result.kind === "done" ? result.count : 0, revision: result.revision };
  });

  app.post(
    "/api/leases/:id/keep-alive",
    { access: "credential", kind: "renewal", schema: keepAliveSchema },
    async ({ caller, context, params }) => {
      const lease = leaseId(params.id, "id");
      const { ttlMs } = await caller.leases.renewLease(lease, context.options);
      return { id: params.id, ttl_ms: ttlMs };
    },
  );
}

function sessionBody(session: NonNullable<LeaseReading["consulSession"]>): SessionBody {
  const { behavior, id, lockDelayNs, name, node, nodeChecks, serviceChecks, ttl } = session;
  const delayMs = lockDelayMsOf({ lockDelayNs });
  return {
    id,
    name,
    node,
    checks: [...nodeChecks, ...serviceChecks],
    behavior,
    lock_delay_ms: delayMs,
    ttl,
  };
}

function encodingOf(keys: readonly Uint8Array[]): "utf-8" | "base64" {
  return keys.every((key) => isUtf8(key)) ? "utf-8" : "base64";
}
