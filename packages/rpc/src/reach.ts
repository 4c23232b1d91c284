import { HostCache, putNewest } from "@caucus/base";

const ADDRESSES_MAX = 256;

/** Connecting takes two or three round trips, and so may a call that needs the callee's quorum. */
const ALLOWANCE_FACTOR = 2;

/** No connection may take longer than this, in ms, however far away its address is. */
export const CONNECT_MS_MAX = 10_000;

/** What a node has learned about the way to each address. All its connections share it. */
export class Reach {
  readonly hosts: HostCache = new HostCache();
  /** Ends the probe that is under way, by address. */
  readonly probes: Map<string, () => void> = new Map();
  readonly #connectMs: Map<string, number> = new Map();

  /** Notes how long a connection took, without the lookup of its name. */
  connected(address: string, tookMs: number): void {
    putNewest(this.#connectMs, address, tookMs, ADDRESSES_MAX);
  }

  /**
   * T34: what is added to each time limit for this address, in ms. Only a connection that succeeds
   * changes it, so silence earns an address no patience.
   */
  allowanceMs(address: string): number {
    return Math.floor(ALLOWANCE_FACTOR * (this.#connectMs.get(address) ?? 0));
  }

  stopProbes(): void {
    for (const stop of this.probes.values()) stop();
  }
}
