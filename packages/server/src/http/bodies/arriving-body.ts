import { CaucusError } from "@caucus/base";
import { errorCodes } from "fastify";
import { SMALL_BODY_BYTES } from "./body-limits.ts";
import { JsonBounds } from "./json-bounds.ts";

const NOTHING: Buffer = Buffer.alloc(0);

export interface ArrivingBodyOptions {
  /** The `Content-Length`, or 0 if the request has none. */
  readonly length: number;
  readonly bytesMax: number;
  /** Whether the body must keep within the limits of JSON. */
  readonly isJson: boolean;
}

/**
 * One body. If it comes in pieces, they are copied into a single buffer. Separate ones could take a
 * hundred times as much memory, because a client may send single bytes. The buffer never outgrows
 * the memory reserved for it. Once the body breaks a limit, its data is dropped.
 */
export class ArrivingBody {
  readonly #options: ArrivingBodyOptions;
  readonly #bounds: JsonBounds = new JsonBounds();
  #bytes: Buffer = NOTHING;
  #length = 0;
  #refusal: Error | undefined;

  constructor(options: ArrivingBodyOptions) {
    this.#options = options;
  }

  /** Why the body is refused; undefined while it is within all limits. */
  get refusal(): Error | undefined {
    return this.#refusal;
  }

  /** Everything received so far, as a view of the buffer. */
  bytes(): Buffer {
    const bytes = this.#bytes;
    return this.#length === bytes.length ? bytes : bytes.subarray(0, this.#length);
  }

  refuse(error: Error): void {
    this.#refusal = error;
    this.#bytes = NOTHING;
  }

  add(piece: Buffer): void {
    if (this.#refusal !== undefined) return;
    const length = this.#length + piece.length;
    const isWhole = this.#length === 0 && length === this.#options.length;
    if (isWhole) this.#bytes = piece;
    this.#refusal = this.#judge(piece, length);
    if (this.#refusal !== undefined) {
      this.#bytes = NOTHING;
      return;
    }
    this.#grow(length);
    if (!isWhole) piece.copy(this.#bytes, this.#length);
    this.#length = length;
  }

  #judge(piece: Buffer, length: number): Error | undefined {
    if (length > this.#options.bytesMax) return new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE();
    const problem = this.#options.isJson ? this.#bounds.take(piece) : undefined;
    return problem === undefined ? undefined : new CaucusError("invalid_argument", problem);
  }

  #grow(length: number): void {
    const { bytesMax, length: announced } = this.#options;
    if (this.#bytes.length < announced) this.#bytes = Buffer.allocUnsafe(announced);
    if (length <= this.#bytes.length) return;
    const size = Math.min(bytesMax, Math.max(length, 2 * this.#bytes.length, SMALL_BODY_BYTES));
    const bytes = Buffer.allocUnsafe(size);
    this.#bytes.copy(bytes, 0, 0, this.#length);
    this.#bytes = bytes;
  }
}
