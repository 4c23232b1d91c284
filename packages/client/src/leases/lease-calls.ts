import {
  type LeaseGrant,
  type LeasePage,
  type LeaseView,
  type RevocationReceipt,
  readLeaseGrant,
  readLeasePage,
  readLeaseView,
  readRevocationReceipt,
} from "../answers/state-answers.ts";
import { type CallOptions, checkNumber } from "../client-config.ts";
import type { ListOptions } from "../keys/reads.ts";
import { type RequestLoop, stateRequest, type Timed } from "../requests/request-loop.ts";
import { pathSegment } from "../transport/transport.ts";

/** The times to live that a cluster accepts. */
export const TTL_RANGE = { min: 1_000, max: 9_000_000_000_000, unit: "ms" } as const;

type PageOptions = CallOptions & Pick<ListOptions, "after" | "limit">;

/** Leases by their ids. Nothing here renews by itself. A lease that has ended is `not_found`. */
export interface LeaseCalls {
  grant(ttlMs: number, options?: CallOptions): Promise<LeaseGrant>;
  /** Begins its time to live anew, once. */
  keepAlive(id: string, options?: CallOptions): Promise<LeaseGrant>;
  /** Ends it, and deletes its keys. */
  revoke(id: string, options?: CallOptions): Promise<RevocationReceipt>;
  /** How long it still lives, and one page of its keys. */
  show(id: string, options?: PageOptions & Pick<ListOptions, "afterEncoding">): Promise<LeaseView>;
  /** One page of all leases, in order of their ids. */
  list(options?: PageOptions): Promise<LeasePage>;
}

export function leasesOf(loop: RequestLoop): LeaseCalls {
  return {
    grant: async (ttlMs, call) => (await grantLease(loop, ttlMs, call)).answer,
    keepAlive: async (id, call) => (await renewLease(loop, id, call)).answer,
    revoke: async (id, call) =>
      loop.run(stateRequest("repeatable", `DELETE ${pathOf(id)}`, readRevocationReceipt), call),
    async show(id, { after, afterEncoding, limit, ...call } = {}) {
      const query = { after, after_encoding: afterEncoding, limit };
      return loop.run(stateRequest("read", `GET ${pathOf(id)}`, readLeaseView, { query }), call);
    },
    list({ after, limit, ...call } = {}) {
      const query = { after, limit };
      return loop.run(stateRequest("read", "GET /api/leases", readLeasePage, { query }), call);
    },
  };
}

/** Repeatable, because a lease that nobody has heard of has no keys, and expires. */
export function grantLease(
  loop: RequestLoop,
  ttlMs: number,
  call?: CallOptions,
): Promise<Timed<LeaseGrant>> {
  const body = { ttl_ms: checkNumber("ttlMs", ttlMs, TTL_RANGE) };
  return loop.timed(stateRequest("repeatable", "POST /api/leases", readLeaseGrant, { body }), call);
}

export function renewLease(
  loop: RequestLoop,
  id: string,
  call?: CallOptions,
): Promise<Timed<LeaseGrant>> {
  const request = stateRequest("read", `POST ${pathOf(id)}/keep-alive`, readLeaseGrant);
  return loop.unqueued.timed(request, call);
}

/** Never rejects: a lease that can't be revoked expires, so waiting any longer is of no use. */
export async function giveUpLease(loop: RequestLoop, { id, ttlMs }: LeaseGrant): Promise<void> {
  const timeoutMs = Math.min(ttlMs, loop.config.timeoutMs);
  await leasesOf(loop)
    .revoke(id, { timeoutMs })
    .catch(() => {});
}

function pathOf(id: string): string {
  return `/api/leases/${pathSegment("id", id)}`;
}
