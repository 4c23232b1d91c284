import type { Writable } from "node:stream";

/** The next piece of a large answer follows once the connection has taken the one before. */
const PIECE_BYTES: number = 64 * 1_024;

/**
 * Writes an answer no faster than its client reads it, and tells `taken` of each piece. Stops if
 * the connection closes. `done` is called in any case.
 */
export function writeInPieces(
  target: Pick<Writable, "write" | "destroyed">,
  parts: Iterable<Uint8Array>,
  taken: ((bytes: number) => void) | undefined,
  done: () => void,
): void {
  const pieces = piecesOf(parts);
  const writeNext = (): void => {
    const { value: piece } = pieces.next();
    if (piece === undefined) done();
    else {
      target.write(piece, (error) => {
        taken?.(piece.length);
        if (error || target.destroyed) done();
        else writeNext();
      });
    }
  };
  writeNext();
}

function* piecesOf(parts: Iterable<Uint8Array>): Generator<Uint8Array, undefined> {
  for (const part of parts) {
    for (let at = 0; at < part.length; at += PIECE_BYTES) yield part.subarray(at, at + PIECE_BYTES);
  }
  return undefined;
}

/** The listeners of `Exchange.onClose`. One that comes too late is called at once. */
export class CloseListeners {
  #listeners: (() => void)[] | undefined = [];

  add(closed: () => void): void {
    if (this.#listeners === undefined) closed();
    else this.#listeners.push(closed);
  }

  call(): void {
    const listeners = this.#listeners ?? [];
    this.#listeners = undefined;
    for (const closed of listeners) closed();
  }
}
