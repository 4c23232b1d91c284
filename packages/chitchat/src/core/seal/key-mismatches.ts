import { formatSocketAddress, type SocketAddress } from "../socket-address.ts";

/** A node whose gossip is refused for its key. Anybody can forge this. */
export interface KeyMismatch {
  readonly address: SocketAddress;
  /** The key that it seals with; undefined if its gossip is plain. */
  readonly keyId: number | undefined;
}

interface SeenMismatch extends KeyMismatch {
  readonly lastMs: number;
  isMended: boolean;
}

/** Maximum number of nodes remembered, because each new one is reported. */
const SEEN_MAX = 16;
/** How long a node is remembered after its last refused datagram, in ms. */
const REMEMBERED_MS = 60_000;

/** Remembers nodes with other keys. They get no answer, so only this node can tell the operator. */
export class KeyMismatches {
  readonly #seen = new Map<string, SeenMismatch>();

  recent(nowMs: number): readonly KeyMismatch[] {
    this.#forget(nowMs);
    return [...this.#seen.values()].filter(({ isMended }) => !isMended);
  }

  /** Returns whether the address is new. */
  saw({ address, keyId }: KeyMismatch, nowMs: number): boolean {
    this.#forget(nowMs);
    const name = formatSocketAddress(address);
    const isNew = !this.#seen.has(name);
    if (isNew && this.#seen.size >= SEEN_MAX) return false;
    this.#seen.set(name, { address, keyId, lastMs: nowMs, isMended: false });
    return isNew;
  }

  /** Call this when gossip from the address was believed. */
  mend(address: SocketAddress): void {
    const seen = this.#seen.get(formatSocketAddress(address));
    if (seen !== undefined) seen.isMended = true;
  }

  #forget(nowMs: number): void {
    for (const [name, { lastMs }] of this.#seen) {
      if (nowMs - lastMs > REMEMBERED_MS) this.#seen.delete(name);
    }
  }
}
