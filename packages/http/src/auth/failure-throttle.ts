import { CaucusError, putNewest, TokenBucket } from "@caucus/base";
import type { FastifyRequest } from "fastify";
import { clientNetwork } from "../hooks/client-network.ts";

const FAILURES_PER_MINUTE = 20;
/** Beyond this, the address that failed first is forgotten. */
const ADDRESSES_MAX = 10_000;

/**
 * H102: counts the bad credentials of each address. Only they are throttled, so nobody can lock out
 * a neighbour. The aim is to save work and lines of audit; tokens can't be guessed anyway.
 */
export class FailureThrottle {
  readonly #buckets = new Map<string, TokenBucket>();

  /** Returns the error for an address that has failed too often. */
  objection(request: FastifyRequest): CaucusError | undefined {
    if (this.#buckets.get(addressOf(request))?.spend(0) !== false) return undefined;
    const message = `the credential is not valid, like more than ${FAILURES_PER_MINUTE} others from this address within a minute`;
    const retryAfterSeconds = 60 / FAILURES_PER_MINUTE;
    return new CaucusError("rate_limited", message, {
      reason: "invalid_token",
      outcome: "not_applied",
      retryAfterSeconds,
    });
  }

  failed(request: FastifyRequest): void {
    const address = addressOf(request);
    const allowance = { perSecond: FAILURES_PER_MINUTE / 60, burst: FAILURES_PER_MINUTE };
    const known = this.#buckets.get(address);
    const bucket = known ?? new TokenBucket(allowance, () => performance.now());
    if (known === undefined) putNewest(this.#buckets, address, bucket, ADDRESSES_MAX);
    bucket.spend(1);
  }
}

function addressOf({ raw }: FastifyRequest): string {
  return clientNetwork(raw.socket.remoteAddress);
}
