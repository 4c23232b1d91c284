import { CaucusError } from "@caucus/base";
import { clientNetwork } from "./client-network.ts";

/** The most requests of each client in a window. A client is an IPv4 address or an IPv6 /64 network. */
export interface RateLimit {
  readonly max: number;
  readonly windowMs: number;
}

export interface RateVerdict {
  /** How many more requests the client may send in this window. */
  readonly remaining: number;
  readonly resetSeconds: number;
  /** Undefined if the request is within the limit. */
  readonly refusal: CaucusError | undefined;
}

/** Beyond this many clients, the one whose window began first is forgotten, and starts afresh. */
const CLIENTS_MAX = 10_000;

/** H23: counts the requests of each client, over all ports and protocols of a node. */
export class RateLimiter {
  readonly #windows = new Map<string, { readonly beganMs: number; count: number }>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  count(address: string | undefined, { max, windowMs }: RateLimit): RateVerdict {
    const [client, nowMs] = [clientNetwork(address), this.#nowMs()];
    let window = this.#windows.get(client);
    if (window === undefined || nowMs - window.beganMs >= windowMs) {
      this.#windows.delete(client);
      const [oldest = ""] = this.#windows.keys();
      if (this.#windows.size >= CLIENTS_MAX) this.#windows.delete(oldest);
      window = { beganMs: nowMs, count: 0 };
      this.#windows.set(client, window);
    }
    const remaining = max - ++window.count;
    const resetSeconds = Math.ceil((windowMs - (nowMs - window.beganMs)) / 1_000);
    if (remaining >= 0) return { remaining, resetSeconds, refusal: undefined };
    const message = `this client sent more than ${max} requests within ${windowMs} ms; try again in ${resetSeconds} s`;
    const refusal = new CaucusError("rate_limited", message, { retryAfterSeconds: resetSeconds });
    return { remaining: 0, resetSeconds, refusal };
  }
}
