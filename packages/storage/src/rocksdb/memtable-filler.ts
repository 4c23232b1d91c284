import type { AddOperation, WriterDisk } from "../database/engine.ts";
import { STATE_TO } from "../database/key-layout.ts";

/**
 * The log's column fills at a third of the state's pace. With memtables as large as the state's, it
 * would keep three times as much of the write-ahead log.
 */
export const LOG_BUFFER_BYTES_MAX: number = 16 * 1024 * 1024;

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
  readonly #disk: WriterDisk;
  #piecesLeft = { log: 0, state: 0 };
  #pieceBytes = 0;
  /** What each column was given since the log's last had enough for a flush. */
  #written = { log: 0, state: 0 };

  constructor(disk: WriterDisk) {
    this.#disk = disk;
  }

  get isFilling(): boolean {
    return this.#piecesLeft.log + this.#piecesLeft.state > 0;
  }

  /** Begins to fill both columns. */
  begin(bufferBytes: number): void {
    if (this.#piecesLeft.state === 0) this.#begin(bufferBytes, PIECES_PER_COLUMN);
  }

  /**
   * A file of the write-ahead log stays until both columns are flushed. So the log's column is filled
   * if only the state is written for long, as by a large deletion, an import or a snapshot.
   */
  count(logBytes: number, stateBytes: number): void {
    const { bufferBytes } = this.#disk;
    const logBufferBytes = Math.min(bufferBytes, LOG_BUFFER_BYTES_MAX);
    this.#written.log += logBytes;
    this.#written.state += stateBytes;
    if (this.#written.log >= logBufferBytes / 2) this.#written = { log: 0, state: 0 };
    if (this.#written.state > Math.max(bufferBytes, 2 * logBufferBytes) && !this.isFilling)
      this.#begin(logBufferBytes, 0);
  }

  /** Adds the next piece to a batch, or gives up if the rest would not fit on the disk. */
  addPiece(add: AddOperation): void {
    const { log, state } = this.#piecesLeft;
    if (this.#disk.freeBytes() < (log + state + 1) * this.#pieceBytes) {
      this.#piecesLeft = { log: 0, state: 0 };
      return;
    }
    const column = log > 0 ? "log" : "state";
    this.#piecesLeft[column] -= 1;
    add(column, FILLER_KEY, new Uint8Array(this.#pieceBytes));
    add(column, FILLER_KEY, undefined);
  }

  #begin(bufferBytes: number, statePieces: number): void {
    this.#pieceBytes = Math.ceil(bufferBytes / PIECES_PER_BUFFER);
    this.#piecesLeft = { log: PIECES_PER_COLUMN, state: statePieces };
    this.#written = { log: 0, state: 0 };
  }
}
