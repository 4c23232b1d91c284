/** A lease that renews itself, and says when it can no longer be relied on. */
import { CaucusError } from "@caucus/base";
import type { LeaseGrant } from "../answers/state-answers.ts";
import { msSince } from "../requests/moment.ts";
import type { RequestLoop, Timed } from "../requests/request-loop.ts";
import { pauseFrom, Scope } from "../requests/scope.ts";
import { type LastingOptions, persist } from "../requests/subscription.ts";
import { giveUpLease, grantLease, renewLease } from "./lease-calls.ts";

/** The share of its time to live after which a lease is renewed. */
export const RENEWED_AFTER: number = 1 / 3;
/** The share for which it is relied on. The rest allows for late timers and for clocks that drift. */
export const TRUSTED_FOR: number = 0.95;

/** A new lease of `ttlMs`, from 1,000, or the one with this `id`. `signal` ends the renewals. */
export type LeaseOptions = LastingOptions & ({ readonly ttlMs: number } | { readonly id: string });

export interface Lease extends AsyncDisposable {
  readonly id: string;
  readonly ttlMs: number;
  /**
   * Aborted with `lease_lost` before the lease can have expired: within `ttlMs` after the last
   * successful renewal was sent. If somebody revokes it, the next renewal finds that out.
   */
  readonly signal: AbortSignal;
  /** Looks at the clocks, so it is right even if timers were kept from running, or the machine slept. */
  readonly isAlive: boolean;
  /** Ends the lease and deletes its keys. Never rejects: a lease that can't be revoked expires. */
  revoke(): Promise<void>;
}

export interface KeptLease {
  readonly lease: Lease;
  /** For how long the lease can be relied on without another renewal. */
  readonly remainingMs: () => number;
}

export async function openLease(loop: RequestLoop, options: LeaseOptions): Promise<Lease> {
  const { id, ttlMs, ...call } = (options ?? {}) as LastingOptions & { id?: string; ttlMs: number };
  const first = await (id === undefined
    ? grantLease(loop, ttlMs, call)
    : renewLease(loop, id, call));
  if (id !== undefined && ttlMs !== undefined && ttlMs !== first.answer.ttlMs) {
    const message = `lease() can't honour the option "ttlMs": lease ${id} keeps its ${first.answer.ttlMs} ms`;
    throw new CaucusError("invalid_argument", message);
  }
  return keepLease(loop, first, call).lease;
}

/** `first`: its grant, or its latest renewal. */
export function keepLease(
  loop: RequestLoop,
  first: Timed<LeaseGrant>,
  options: LastingOptions = {},
): KeptLease {
  const { id, ttlMs } = first.answer;
  const life = new Scope(options.signal);
  const { signal } = life;
  let { sent } = first;
  let failure: CaucusError | undefined;
  const lost = (): CaucusError => {
    const why = failure?.message ?? `it was not renewed within ${ttlMs} ms`;
    return new CaucusError("lease_lost", `lease ${id} is lost: ${why}`, { cause: failure });
  };
  const remainingMs = (): number => Math.max(0, ttlMs * TRUSTED_FOR - msSince(sent));
  const onInterrupted = (error: CaucusError): void => {
    failure = error;
    options.onInterrupted?.(error);
  };

  async function renewForEver(): Promise<never> {
    // All endpoints get their turn before the lease is lost, even if some hang.
    const call = { signal, timeoutMs: Math.min(loop.config.timeoutMs, Math.floor(ttlMs / 2)) };
    for (;;) {
      life.endAfter(sent, ttlMs * TRUSTED_FOR, lost);
      await pauseFrom(sent, ttlMs * RENEWED_AFTER, signal);
      ({ sent } = await persist(loop, { signal, onInterrupted }, () => renewLease(loop, id, call)));
      failure = undefined;
    }
  }
  renewForEver().catch((thrown) => {
    failure = CaucusError.from(thrown);
    life.end(lost());
  });

  let revoked: Promise<void> | undefined;
  const revoke = (): Promise<void> => {
    life.end(new CaucusError("aborted", `lease ${id} was revoked`));
    revoked ??= giveUpLease(loop, first.answer);
    return revoked;
  };
  const lease: Lease = {
    id,
    ttlMs,
    signal,
    revoke,
    get isAlive() {
      if (remainingMs() === 0) life.end(lost());
      return !signal.aborted;
    },
    [Symbol.asyncDispose]: revoke,
  };
  return { lease, remainingMs };
}
