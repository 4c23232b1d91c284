/**
 * Limit on bytes that all connections together pass on in one turn of the event
 * loop: about 5 ms of work.
 */
const TURN_BYTES_MAX = 4 * 1024 * 1024;

/** Fewer bytes stay on the count for the next turn, so that a small frame needs no callback. */
const CARRIED_BYTES_MAX = 32 * 1024;

/**
 * Limits the bytes processed in one turn of the event loop. Node.js reads up to 2 MiB per
 * connection and turn, so hundreds of connections could block the loop for seconds.
 */
export class TurnBudget {
  readonly #endOfTurn: (run: () => void) => void;
  #bytes = 0;

  constructor(endOfTurn: (run: () => void) => void = setImmediate) {
    this.#endOfTurn = endOfTurn;
  }

  /** Returns false if the bytes must wait for the next turn. */
  takes(bytes: number): boolean {
    if (this.#bytes >= TURN_BYTES_MAX) return false;
    if (this.#bytes <= CARRIED_BYTES_MAX && this.#bytes + bytes > CARRIED_BYTES_MAX) {
      this.#endOfTurn(() => {
        this.#bytes = 0;
      });
    }
    this.#bytes += bytes;
    return true;
  }
}
