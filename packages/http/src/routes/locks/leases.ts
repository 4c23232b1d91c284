/** The routes for leases. */
import { isUtf8 } from "node:buffer";
import {
  type FromSchema,
  grantLeaseSchema,
  keepAliveSchema,
  listLeasesSchema,
  revokeLeaseSchema,
  showLeaseSchema,
} from "@caucus/api";
import { LEASE_TTL_MAX_MS, LEASE_TTL_MIN_MS, type LeaseReading } from "@caucus/node";
import { lockDelayMsOf } from "@caucus/node/internal";
import { firstAfter, invalid, leaseId, quote } from "@caucus/server/internal/http";
import type { RouteContext } from "../../route-context.ts";
import { timeoutOptions, writeOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { listLimit } from "../keys/json-keys.ts";

type SessionBody = FromSchema<
  (typeof showLeaseSchema.response)[200]["properties"]["consul_session"]
>;

export function registerLeaseRoutes(app: TypedApp, { config }: RouteContext): void {
  app.post("/api/leases", { access: "credential", schema: grantLeaseSchema }, async (request) => {
    const { id, ttl_ms } = request.body;
    checkTtl(ttl_ms, ttl_ms);
    const lease = id === undefined ? 0n : leaseId(id, "id");
    const command = { kind: "grant-lease", lease, ttlMs: ttl_ms } as const;
    const { result } = await request.caller.keyValues.write(command, writeOptions(request, config));
    return { id: result.kind === "lease" ? result.lease.toString() : "", ttl_ms };
  });

  app.get(
    "/api/leases",
    { access: "leases:manage", schema: listLeasesSchema },
    async ({ query, caller }) => {
      const after = query.after === undefined ? 0n : leaseId(query.after, "after");
      const options = timeoutOptions(query.timeout_ms);
      const listing = await caller.leases.listLeases(after, listLimit(query.limit), options);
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
    { access: "credential", schema: showLeaseSchema },
    async ({ params, query, caller }) => {
      const lease = leaseId(params.id, "id");
      const from = firstAfter(query.after, query.after_encoding);
      const keys = { from, limit: listLimit(query.limit) };
      const reading = await caller.leases.getLease(lease, keys, timeoutOptions(query.timeout_ms));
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

  app.delete(
    "/api/leases/:id",
    { access: "credential", schema: revokeLeaseSchema },
    async (request) => {
      const lease = leaseId(request.params.id, "id");
      const command = { kind: "end-lease", lease, expiredGrant: undefined } as const;
      const { result } = await request.caller.keyValues.write(
        command,
        writeOptions(request, config),
      );
      return { deleted: result.kind === "done" ? result.count : 0, revision: result.revision };
    },
  );

  app.post(
    "/api/leases/:id/keep-alive",
    { access: "credential", schema: keepAliveSchema },
    async ({ params, query, caller }) => {
      const lease = leaseId(params.id, "id");
      const { ttlMs } = await caller.leases.renewLease(lease, timeoutOptions(query.timeout_ms));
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

/** `input` is what the request says, for the message. */
export function checkTtl(ttlMs: number, input: unknown): void {
  if (ttlMs >= LEASE_TTL_MIN_MS && ttlMs <= LEASE_TTL_MAX_MS) return;
  const allowed = `an integer from ${LEASE_TTL_MIN_MS} to ${LEASE_TTL_MAX_MS}`;
  throw invalid(`ttl_ms must be ${allowed}, not ${quote(input)}`);
}
