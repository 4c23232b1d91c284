/** The service Lease. */

import { randomInt } from "node:crypto";
import { assert, CaucusError } from "@caucus/base";
import { LEASE_TTL_MAX_MS } from "@caucus/kv";
import type { LeaseTimes } from "@caucus/node";
import {
  type CallContext,
  duplex,
  encode,
  type Method,
  pace,
  plain,
  sent,
  unary,
  write,
} from "../calls/method.ts";
import { endOfStream, etcdError } from "../calls/status.ts";
import { Lease, LeaseRequestSchema, LeaseResponseSchema } from "../generated/rpc_pb.ts";
import { idOf, leaseOf } from "./keys.ts";
import type { ServiceParts } from "./service-parts.ts";

/** etcd raises a shorter time to live to this, in seconds. */
const TTL_MIN = 2n;
const PAGE = 1_000;

/** Renewals of one stream that are under way. */
const RENEWALS_MAX = 256;
/** N206: answers keep their order, unless one has waited this long for the renewal before it. */
const OVERTAKE_AFTER_MS = 200;
/** Less than Patroni waits for one node. */
const RENEWAL_MS_MAX = 3_000;

export function leaseMethods(parts: ServiceParts): Method[] {
  const { member } = parts;
  const access = "credential";
  const both = (name: string): string[] => [`lease/${name}`, `kv/lease/${name}`];
  const { leaseGrant, leaseKeepAlive, leaseLeases, leaseRevoke, leaseTimeToLive } = Lease.method;
  return [
    unary(leaseGrant, write("lease/grant"), async (request, call) => {
      const TTL = request.TTL < TTL_MIN ? TTL_MIN : request.TTL;
      if (TTL * 1_000n > LEASE_TTL_MAX_MS) throw etcdError("too large lease TTL");
      const { lease, revision } = await grant(leaseOf(request.ID), Number(TTL) * 1_000, call);
      return { header: member.header(revision), ID: idOf(lease), TTL };
    }),
    unary(leaseRevoke, { ...write(...both("revoke")), mayTakeLong: true }, async ({ ID }, call) => {
      if (ID === 0n) throw etcdError("requested lease not found");
      const command = { kind: "end-lease", lease: leaseOf(ID), expiredGrant: undefined } as const;
      const { result } = await call.caller.keyValues.write(command, call.options);
      return { header: member.header(result.revision) };
    }),
    // Patroni begins a call for each renewal, and gives up its lock instead of signing in again.
    duplex(leaseKeepAlive, { paths: ["lease/keepalive"], access, kind: "renewal" }, (call) =>
      keepAlive(parts, call),
    ),
    unary(leaseTimeToLive, plain(access, ...both("timetolive")), async ({ ID, keys }, call) => {
      const found = await ifKnown(ID, (lease) => timeToLive(lease, keys, call));
      const { pages = [], ...times } = found ?? { TTL: -1n };
      return [encode(leaseTimeToLive.output, { header: member.header(), ID, ...times }), ...pages];
    }),
    unary(leaseLeases, plain(access, ...both("leases")), async (_request, { caller, options }) => {
      const leases: { ID: bigint }[] = [];
      for (let after = 0n; ; ) {
        const page = await caller.leases.listLeaseIds(after, PAGE, options);
        leases.push(...page.leases.map((lease) => ({ ID: idOf(lease) })));
        if (page.next === undefined) return { header: member.header(page.revision), leases };
        after = page.next;
      }
    }),
  ];
}

/** The low half of an id lies from 2^30 to 2^31, because CoreDNS takes it for a time to live. */
const LOW_IDS: number = 2 ** 30;
const ID_BASE: number = randomInt(2 ** 20, 2 ** 21) * 2 ** 32 + LOW_IDS;
let lastId: number = randomInt(LOW_IDS);

/** As in etcd, the member chooses the id. With 50 random bits, no two processes choose the same. */
function newId(): bigint {
  lastId = (lastId + 1) % LOW_IDS;
  return BigInt(ID_BASE + lastId);
}

/** `wanted` is 0 for any id. */
export async function grant(
  wanted: bigint,
  ttlMs: number,
  { caller, options }: CallContext,
): Promise<{ readonly lease: bigint; readonly revision: number }> {
  const lease = wanted || newId();
  const { result } = await caller.keyValues.write({ kind: "grant-lease", lease, ttlMs }, options);
  assert(result.kind === "lease", "a grant must return a lease");
  return result;
}

/** Undefined if there is no such lease, which is no error for etcd. */
async function ifKnown<T>(id: bigint, ask: (lease: bigint) => Promise<T>): Promise<T | undefined> {
  try {
    return id === 0n ? undefined : await ask(leaseOf(id));
  } catch (thrown) {
    if (CaucusError.from(thrown).reason === "unknown_lease") return undefined;
    throw thrown;
  }
}

async function timeToLive(
  lease: bigint,
  hasKeys: boolean,
  { caller, options }: CallContext,
): Promise<{ TTL: bigint; grantedTTL: bigint; pages: Uint8Array[] }> {
  // Each page is encoded by itself, because a million keys at once would block the node.
  const pages: Uint8Array[] = [];
  const answer = ({ remainingMs, ttlMs }: LeaseTimes) => ({
    TTL: seconds(remainingMs),
    grantedTTL: seconds(ttlMs),
    pages,
  });
  if (!hasKeys) return answer(await caller.leases.getLeaseTime(lease, options));
  for (let from: Uint8Array = new Uint8Array(0); ; ) {
    const page = await caller.leases.getLease(lease, { from, limit: PAGE }, options);
    pages.push(encode(Lease.method.leaseTimeToLive.output, { keys: [...page.keys] }));
    if (page.nextKey === undefined) return answer(page);
    from = page.nextKey;
  }
}

/** Rounds down, so that no client counts on more time than there is. */
function seconds(timeMs: number): bigint {
  return BigInt(Math.max(0, Math.floor(timeMs / 1_000)));
}

async function keepAlive({ member, server }: ServiceParts, call: CallContext): Promise<void> {
  const { caller, exchange } = call;
  const timeoutMs = Math.min(call.options.timeoutMs, RENEWAL_MS_MAX);
  const renew = async (ID: bigint, before: Promise<void> | undefined): Promise<void> => {
    // Taken first: the answer must not say that the lease lived at a revision after its end.
    const header = member.header();
    const renewing = ifKnown(ID, (lease) => caller.leases.renewLease(lease, { timeoutMs }));
    const renewal = await renewing;
    if (before !== undefined) await inOrderAfter(before);
    await sent(exchange, LeaseResponseSchema, { header, ID, TTL: seconds(renewal?.ttlMs ?? 0) });
  };
  const underWay = new Set<Promise<void>>();
  let last: Promise<void> | undefined;
  let onAnswer = (): void => {};
  for (let asked = await exchange.read(LeaseRequestSchema); asked !== undefined; ) {
    await pace(server, call, "renewal");
    const renewal = renew(asked.ID, underWay.size > 0 ? last : undefined);
    last = renewal;
    underWay.add(renewal);
    void renewal
      .catch((thrown: unknown) => exchange.end(endOfStream(thrown)))
      .then(() => underWay.delete(renewal) && onAnswer());
    if (underWay.size >= RENEWALS_MAX) {
      await new Promise<void>((resolve) => {
        onAnswer = resolve;
      });
    }
    asked = await exchange.read(LeaseRequestSchema);
  }
  await Promise.all(underWay);
}

function inOrderAfter(before: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, OVERTAKE_AFTER_MS);
    void before.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
