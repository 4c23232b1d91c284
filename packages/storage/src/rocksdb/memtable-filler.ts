import type { AddOperation } from "../database/engine.ts";
import { STATE_TO } from "../database/key-layout.ts";

/** Lies behind all records of both columns. */
const FILLER_KEY = STATE_TO;
const PIECES_PER_BUFFER = 32;
/** A column is flushed when two memtables are full, each a quarter of its buffer. */
const PIECES_PER_COLUMN = PIECES_PER_BUFFER / 2 + 3;

/**
 * S32: RocksDB frees the room of deleted records only once it has flushed their tombstones, which
 * are so small that they might stay in memory for ever. The binding can neither flush nor compact.
 * So this fills the memtables with a record that the same batch deletes: nobody can read it, and it
 * reaches no table file.
 */
export class MemtableFiller {
  #piecesLeft = 0;
  #pieceBytes = 0;

  get isFilling(): boolean {
    return this.#piecesLeft > 0;
  }

  begin(bufferBytes: number): void {
    if (this.isFilling) return;
    this.#pieceBytes = Math.ceil(bufferBytes / PIECES_PER_BUFFER);
    this.#piecesLeft = 2 * PIECES_PER_COLUMN;
  }

  /** Each batch gets only one piece, so that other writes are not held up. */
  addPiece(add: AddOperation): void {
    const column = this.#piecesLeft > PIECES_PER_COLUMN ? "log" : "state";
    this.#piecesLeft -= 1;
    add(column, FILLER_KEY, new Uint8Array(this.#pieceBytes));
    add(column, FILLER_KEY, undefined);
  }
}
