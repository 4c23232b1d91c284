import { HostCache, putNewest } from "@caucus/base";

const ADDRESSES_MAX = 256;

/** Beyond the first answer of a new connection, a call may need the callee's quorum. */
const ALLOWANCE_FACTOR = 1.5;

/** No connection may take longer than this, in ms, however far away its address is. */
export const CONNECT_MS_MAX = 10_000;

/** What a node has learned about the way to each address. All its connections share it. */
export class Reach {
  readonly hosts: HostCache = new HostCache();
  /** Ends the probe that is under way, by address. */
  readonly probes: Map<string, () => void> = new Map();
  readonly #answerMs: Map<string, number> = new Map();

  /** Notes how long a new connection took until its first answer, without the lookup of its name. */
  answered(address: string, tookMs: number): void {
    putNewest(this.#answerMs, address, tookMs, ADDRESSES_MAX);
  }

  /** An answer takes at least as long. It may take much longer, if a proxy has accepted. */
  connected(address: string, tookMs: number): void {
    this.answered(address, Math.max(tookMs, this.#answerMs.get(address) ?? 0));
  }

  /**
   * T34: what is added to each time limit for this address, in ms. Only a connection that succeeds
   * changes it, so an address that never answers keeps the default timeouts.
   */
  allowanceMs(address: string): number {
    return Math.floor(ALLOWANCE_FACTOR * (this.#answerMs.get(address) ?? 0));
  }

  stopProbes(): void {
    for (const stop of this.probes.values()) stop();
  }
}
