/** One request for a lock, from joining its queue until it holds the lock or leaves the queue. */

import { assert, CaucusError, latin1 } from "@caucus/base";
import {
  type AcquireLock,
  type Caller,
  type ClaimResult,
  type Command,
  claimKey,
} from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import type { Sleeper } from "./queue-watch.ts";

/** A lease is renewed four times within its time to live, and at least this often. */
const RENEW_EVERY_MS_MAX = 5_000;
/**
 * The leader may be far away, so a renewal gets three times as long as the claim took, and twice that
 * after a miss, within these limits.
 */
const RENEW_MS_MIN = 1_000;
const RENEW_MS_MAX = 4_000;
const RENEW_RETRY_MS = 200;
/** A client whose connection has broken keeps its place if it asks again within this time. */
const GRACE_MS = 500;

export interface LockRequest {
  readonly caller: Caller;
  readonly command: AcquireLock;
  /** Default: no limit. */
  readonly waitMs?: number | undefined;
  /** Of each write. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /** Aborted when the client has gone. */
  readonly gone: AbortSignal;
  /** The wait ends before the certificate of its connection does, and its claim stays. */
  readonly context?: RequestContext;
  /** Called after each renewal. */
  readonly queued: (claim: ClaimResult) => void;
}

export class LockWaiter implements Sleeper {
  readonly key: string;
  readonly #request: LockRequest;
  #isWoken = false;
  #goneAtMs = 0;
  #error: CaucusError | undefined;
  #interrupt: () => void = () => {};
  #renewAtMs = 0;
  #renewWithinMs = RENEW_MS_MIN;
  /** From then on, the client has reason to think that this node no longer serves it. */
  #overdueAtMs = 0;
  /** Until then, this may be an old request that has lain in the socket of a node that hung. */
  #suspectUntilMs = 0;

  constructor(request: LockRequest) {
    this.key = latin1(claimKey(request.command.lock, request.command.lease));
    this.#request = request;
    request.gone.addEventListener("abort", () => {
      this.#goneAtMs = performance.now();
      this.#interrupt();
    });
  }

  wake(): void {
    this.#isWoken = true;
    this.#interrupt();
  }

  fail(error: CaucusError): void {
    this.#error = error;
    this.#interrupt();
  }

  /** H92: resolves only with the result of a log entry which says that the claim holds the lock. */
  async run(): Promise<ClaimResult> {
    const { command, gone, waitMs = Number.POSITIVE_INFINITY } = this.#request;
    const endMs = performance.now() + waitMs;
    this.#overdueAtMs = performance.now() + GRACE_MS;
    const askedMs = performance.now();
    const claim = await this.#write(command);
    this.#allowRenewals(3 * (performance.now() - askedMs));
    if (claim.attempt > 1) this.#suspectUntilMs = performance.now() + GRACE_MS;
    const named = { lock: command.lock, lease: command.lease, token: claim.token };
    const withdrawal = { kind: "withdraw-claim", ...named, attempt: claim.attempt } as const;
    let latest = claim;
    while (!latest.isHolder) {
      const nowMs = performance.now();
      if (this.#error !== undefined) throw this.#error;
      if (gone.aborted) throw await this.#abandon(withdrawal);
      if (this.#isWoken) {
        this.#isWoken = false;
        latest = await this.#write({ kind: "confirm-claim", ...named });
      } else if (nowMs >= endMs) {
        await this.#request.caller.keyValues.write(withdrawal);
        const message = `the lock was held by others for ${waitMs} ms`;
        throw new CaucusError("lock_held", message, { outcome: "not_applied" });
      } else if (nowMs >= this.#renewAtMs) await this.#renew(claim);
      else await this.#sleep(Math.min(endMs, this.#renewAtMs));
    }
    return latest;
  }

  async #write(command: Command): Promise<ClaimResult> {
    const { timeoutMs } = this.#request;
    const { result } = await this.#request.caller.keyValues.write(
      command,
      timeoutMs ? { timeoutMs } : {},
    );
    assert(result.kind === "claim", "asking for a lock must return a claim");
    return result;
  }

  #allowRenewals(limitMs: number): void {
    this.#renewWithinMs = Math.min(Math.max(Math.ceil(limitMs), RENEW_MS_MIN), RENEW_MS_MAX);
  }

  async #renew(claim: ClaimResult): Promise<void> {
    const askedMs = performance.now();
    const { command, queued } = this.#request;
    try {
      const { ttlMs } = await this.#request.caller.leases.renewLease(command.lease, {
        timeoutMs: this.#renewWithinMs,
      });
      const everyMs = Math.min(ttlMs / 4, RENEW_EVERY_MS_MAX);
      this.#renewAtMs = askedMs + everyMs;
      this.#overdueAtMs = performance.now() + 1.5 * everyMs;
      queued(claim);
    } catch (thrown) {
      if (CaucusError.from(thrown).reason === "unknown_lease") throw thrown;
      this.#allowRenewals(2 * this.#renewWithinMs);
      this.#renewAtMs = performance.now() + RENEW_RETRY_MS;
    }
  }

  /**
   * H93: a client that has gone leaves the queue. But if this node was late with the request or with a
   * renewal, the client has probably gone to another one: its claim stays, or ends with its lease.
   */
  async #abandon(withdrawal: Command): Promise<CaucusError> {
    if (this.#goneAtMs >= this.#suspectUntilMs && performance.now() < this.#overdueAtMs) {
      const endMs = performance.now() + GRACE_MS;
      while (performance.now() < endMs && this.#error === undefined) await this.#sleep(endMs);
      await this.#request.caller.keyValues.write(withdrawal);
    }
    return new CaucusError("aborted", "the client no longer waits for the lock");
  }

  /** Ends early if anything happens. */
  #sleep(untilMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(0, untilMs - performance.now()));
      this.#interrupt = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
