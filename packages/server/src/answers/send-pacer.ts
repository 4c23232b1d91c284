/** A socket takes this much in about a quarter of a millisecond. */
export const TURN_BYTES: number = 256 * 1_024;
/** Where other work makes the turns long, long answers keep a share of about this many bytes per ms. */
const BYTES_PER_MS: number = 64 * 1_024;
const TURN_BYTES_MAX: number = 1_024 * 1_024;

/**
 * H150: limits what all long answers together write in one turn of the event loop, because another
 * client's put takes several turns. Each answer has at most one piece in the queue.
 */
export class SendPacer {
  readonly #waiting = new Set<{ readonly bytes: number; readonly resume: () => void }>();
  #bytesLeft = TURN_BYTES;
  #isTurning = false;

  /** Returns a promise only if the piece has to wait. */
  admit(bytes: number): Promise<void> | undefined {
    if (!this.#isTurning) this.#planTurn();
    if (this.#bytesLeft <= 0) return new Promise((resume) => this.#waiting.add({ bytes, resume }));
    this.#bytesLeft -= bytes;
    return undefined;
  }

  #planTurn(): void {
    const beganMs = performance.now();
    this.#isTurning = true;
    setImmediate(() => {
      const share = Math.min((performance.now() - beganMs) * BYTES_PER_MS, TURN_BYTES_MAX);
      this.#isTurning = false;
      this.#bytesLeft = Math.max(TURN_BYTES, share);
      if (this.#waiting.size > 0) this.#planTurn();
      for (const piece of this.#waiting) {
        if (this.#bytesLeft <= 0) break;
        this.#waiting.delete(piece);
        this.#bytesLeft -= piece.bytes;
        piece.resume();
      }
    });
  }
}
