/** A datagram that this many later ones of its sender have overtaken counts as seen. */
const WINDOW = 1_024;
const MASK = (1n << BigInt(WINDOW)) - 1n;

/** Which counters of one session were seen (RFC 4303, section 3.4.3). */
export class ReplayWindow {
  #highest = 0;
  /** Bit n stands for the counter `highest - n`. */
  #seen = 1n;

  has(counter: number): boolean {
    const behind = this.#highest - counter;
    if (behind < 0) return false;
    return behind >= WINDOW || ((this.#seen >> BigInt(behind)) & 1n) === 1n;
  }

  /** Only for a counter that is new, from a datagram that is authentic. */
  add(counter: number): void {
    if (counter > this.#highest) {
      this.#seen = (this.#seen << BigInt(Math.min(counter - this.#highest, WINDOW))) & MASK;
      this.#highest = counter;
    }
    this.#seen |= 1n << BigInt(this.#highest - counter);
  }
}
