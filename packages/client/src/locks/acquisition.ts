/** Waits for a lock, through failures of nodes. Meanwhile, the node renews the lease. */
import { CaucusError } from "@caucus/base";
import { fieldOf } from "../answers/json.ts";
import { type Claim, type LeaseGrant, readClaim } from "../answers/state-answers.ts";
import { type CallOptions, checkNumber } from "../client-config.ts";
import { type KeptLease, keepLease, RENEWED_AFTER, TRUSTED_FOR } from "../leases/lease.ts";
import { giveUpLease, grantLease, renewLease } from "../leases/lease-calls.ts";
import { clock } from "../requests/clock.ts";
import { type Moment, msSince, now } from "../requests/moment.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import { Scope } from "../requests/scope.ts";
import {
  type LastingOptions,
  latestRevision,
  Retries,
  subscribe,
} from "../requests/subscription.ts";
import { lockPath } from "../transport/transport.ts";

export const LOCK_TTL_MS = 10_000;

/** A node reports four times within the time to live, and at least this often. */
const REPORT_MS_MAX = 5_000;

export interface LockOptions extends LastingOptions {
  /** How long the lock outlives a holder that dies or hangs. From 1,000; default 10,000. */
  readonly ttlMs?: number | undefined;
  /** How long to wait for others before failing with `lock_held`. 0 only tries. Default: for ever. */
  readonly waitMs?: number | undefined;
}

export interface Candidacy {
  readonly name: string;
  readonly value: string;
}

/** The lease belongs to this claim alone, so revoking it releases the lock. */
export interface Acquired extends KeptLease {
  readonly claim: Claim;
}

export async function acquire(
  loop: RequestLoop,
  candidacy: Candidacy,
  options: LockOptions,
): Promise<Acquired> {
  const { ttlMs = LOCK_TTL_MS, waitMs = Number.POSITIVE_INFINITY } = options;
  if (waitMs !== Number.POSITIVE_INFINITY) checkNumber("waitMs", waitMs, { min: 0, unit: "ms" });
  const route = `POST ${lockPath(candidacy.name)}` as const;
  const deadlineMs = clock.monotonicMs() + waitMs;
  let granted = await grantLease(loop, ttlMs, options);
  const scope = new Scope(options.signal);
  const call = { ...options, signal: scope.signal };
  const retries = new Retries(loop, call);
  /** The lease was renewed no earlier than this. */
  let renewed = granted.sent;
  /** Whoever has a place in the queue can't wait long for a silent node: its lease would end. */
  let hasPlace = false;
  const queued = (asked: Moment): void => {
    hasPlace = true;
    renewed = asked;
    retries.succeeded();
    const message = `the lock ${JSON.stringify(candidacy.name)} was held by others for ${waitMs} ms`;
    scope.endAt(deadlineMs, () => new CaucusError("lock_held", message));
  };
  const ask = (lease: LeaseGrant, isPatient: boolean): Promise<Claim> => {
    if (waitMs > 0) return waitInQueue(loop, candidacy, lease, call, queued, isPatient);
    const body = { lease: lease.id, value: candidacy.value };
    return loop.run(stateRequest("repeatable", route, readClaim, { body, isLatest: true }), call);
  };
  try {
    let isLeaseGone = false;
    for (let isFirst = true; ; isFirst = false) {
      try {
        if (!isFirst) await latestRevision(loop, call);
        // The lease has ended before the lock was used, so nothing is lost but the place.
        if (isLeaseGone) {
          granted = await grantLease(loop, ttlMs, call);
          renewed = granted.sent;
        }
        isLeaseGone = false;
        const claim = await ask(granted.answer, !isFirst && !hasPlace);
        const isFresh = msSince(granted.sent) < ttlMs * RENEWED_AFTER;
        if (!isFresh) granted = await renewLease(loop, claim.lease, call);
        return { claim, ...keepLease(loop, granted) };
      } catch (thrown) {
        const error = CaucusError.from(thrown);
        if (error.reason === "unknown_lease") {
          // A lease that can't have expired yet was revoked: somebody wants this wait to end.
          const isRevoked = msSince(renewed) < ttlMs * TRUSTED_FOR;
          if (isRevoked) throw placeLost(candidacy, granted.answer, "was revoked", error);
          options.onInterrupted?.(placeLost(candidacy, granted.answer, "has ended", error));
          isLeaseGone = true;
        } else retries.failed(thrown);
      }
      await retries.pause();
    }
  } catch (thrown) {
    await giveUpLease(loop, granted.answer);
    throw thrown;
  } finally {
    scope.detach();
  }
}

function placeLost(
  { name }: Candidacy,
  { id }: LeaseGrant,
  how: string,
  cause: CaucusError,
): CaucusError {
  const message = `the place in the queue of the lock ${JSON.stringify(name)} is lost: its lease ${id} ${how}`;
  return new CaucusError("lock_lost", message, { cause });
}

/** Calls `queued` after each renewal, with a moment before that. */
async function waitInQueue(
  loop: RequestLoop,
  candidacy: Candidacy,
  { id, ttlMs }: LeaseGrant,
  call: CallOptions,
  queued: (asked: Moment) => void,
  isPatient: boolean,
): Promise<Claim> {
  const wanted = { kind: "acquire", ...candidacy, lease: id } as const;
  // After two missing reports, half of the time to live is left for finding another node.
  const silenceMs = 2 * Math.min(ttlMs / 4, REPORT_MS_MAX);
  let previous = now();
  for await (const message of subscribe(loop, wanted, silenceMs, call, isPatient)) {
    const kind = fieldOf(message, "kind");
    if (kind === "acquired") return readClaim(message, "");
    if (kind !== "queued") continue;
    queued(previous);
    previous = now();
  }
  throw new CaucusError("unavailable", "the node has ended the wait for the lock");
}
