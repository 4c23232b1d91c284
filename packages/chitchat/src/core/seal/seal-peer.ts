import type { Stamp } from "../../wire/seal-codec.ts";

/** After this many handshakes without a sealed answer, a plain node may have the address. */
const UNANSWERED_MAX = 2;
/** How often a node that answers plain gossip is asked whether it can seal by now, in ms. */
const HELLO_INTERVAL_MS = 10_000;

/** What is known about the node at one address. It decides what is sent, never what is believed. */
export class SealPeer {
  #stamp: Stamp | undefined;
  #heardMs = 0;
  #unanswered = 0;
  #hasSpokenPlain = false;
  #helloMs = Number.NEGATIVE_INFINITY;

  /** Whether it has sent sealed gossip, and still answers it. */
  get isSealing(): boolean {
    return this.#stamp !== undefined && this.#unanswered < UNANSWERED_MAX;
  }

  /** Its latest stamp, unless that arrived before `sinceMs`. */
  stampSince(sinceMs: number): Stamp | undefined {
    return this.#heardMs >= sinceMs ? this.#stamp : undefined;
  }

  heardSealed(stamp: Stamp, nowMs: number): void {
    this.#stamp = stamp;
    this.#heardMs = nowMs;
    this.#unanswered = 0;
  }

  heardPlain(): void {
    this.#hasSpokenPlain = true;
  }

  askedSealed(): void {
    this.#unanswered++;
  }

  /**
   * Returns whether to send a hello too. A silent node always gets one, because it may refuse plain
   * gossip. A plain node gets few, because it counts each as malformed.
   */
  askedPlain(nowMs: number): boolean {
    const isHelloDue = !this.#hasSpokenPlain || nowMs - this.#helloMs >= HELLO_INTERVAL_MS;
    this.#hasSpokenPlain = false;
    if (isHelloDue) this.#helloMs = nowMs;
    return isHelloDue;
  }
}
