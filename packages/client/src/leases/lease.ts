/** A lease that renews itself, and says when it can no longer be relied on. */
import { CaucusError } from "@caucus/base";
import type { LeaseGrant } from "../answers/state-answers.ts";
import type { CallOptions } from "../client-config.ts";
import type { RequestLoop, Timed } from "../requests/request-loop.ts";
import { pause, Scope } from "../requests/scope.ts";
import { persist } from "../requests/subscription.ts";
import { giveUpLease, grantLease, renewLease } from "./lease-calls.ts";

/** The share of its time to live after which a lease is renewed. */
export const RENEWED_AFTER: number = 1 / 3;
/** The share for which it is relied on. The rest allows for late timers and for clocks that drift. */
const TRUSTED_FOR = 0.95;

/** A new lease of `ttlMs`, from 1,000, or the one with this `id`. `signal` ends the renewals. */
export type LeaseOptions = CallOptions & ({ readonly ttlMs: number } | { readonly id: string });

export interface Lease extends AsyncDisposable {
  readonly id: string;
  readonly ttlMs: number;
  /**
   * Aborted with `lease_lost` before the lease can have expired: within `ttlMs` after the last
   * successful renewal was sent. If somebody revokes it, the next renewal finds that out.
   */
  readonly signal: AbortSignal;
  /** Looks at the clock, so it is right even if the program has kept timers from running. */
  readonly isAlive: boolean;
  /** Ends the lease and deletes its keys. Never rejects: a lease that can't be revoked expires. */
  revoke(): Promise<void>;
}

export async function openLease(loop: RequestLoop, options: LeaseOptions): Promise<Lease> {
  const { id, ttlMs, ...call } = (options ?? {}) as CallOptions & { id?: string; ttlMs: number };
  const first = id === undefined ? grantLease(loop, ttlMs, call) : renewLease(loop, id, call);
  return keepLease(loop, await first, call.signal);
}

/** `first`: its grant, or its latest renewal. */
export function keepLease(
  loop: RequestLoop,
  first: Timed<LeaseGrant>,
  parent?: AbortSignal,
): Lease {
  const { id, ttlMs } = first.answer;
  const life = new Scope(parent);
  const { signal } = life;
  let { sentMs } = first;
  let failure: CaucusError | undefined;
  const lost = (): CaucusError => {
    const why = failure?.message ?? `it was not renewed within ${ttlMs} ms`;
    return new CaucusError("lease_lost", `lease ${id} is lost: ${why}`, { cause: failure });
  };
  const endMs = (): number => sentMs + ttlMs * TRUSTED_FOR;
  const onInterrupted = (error: CaucusError): void => {
    failure = error;
  };

  async function renewForEver(): Promise<never> {
    // All endpoints get their turn before the lease is lost, even if some hang.
    const call = { signal, timeoutMs: Math.min(loop.config.timeoutMs, Math.floor(ttlMs / 2)) };
    for (;;) {
      life.endAt(endMs(), lost);
      await pause(sentMs + ttlMs * RENEWED_AFTER - performance.now(), signal);
      ({ sentMs } = await persist(loop, { signal, onInterrupted }, () =>
        renewLease(loop, id, call),
      ));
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
  return {
    ...{ id, ttlMs, signal, revoke },
    get isAlive() {
      if (performance.now() >= endMs()) life.end(lost());
      return !signal.aborted;
    },
    [Symbol.asyncDispose]: revoke,
  };
}
