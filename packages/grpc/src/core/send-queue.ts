import { type FrameWriter, putU32 } from "../wire/frames.ts";
import { PREFIX_BYTES } from "./message-reader.ts";

export interface SendHooks {
  /** Called once, and never within `send`: with true when the socket has the whole message. */
  readonly taken?: ((isSent: boolean) => void) | undefined;
}

interface Queued {
  readonly hooks: SendHooks;
  /** The position in all the data of the stream at which the message ends. */
  readonly end: number;
}

/** The messages of one stream that wait for its window or for the socket. */
export class SendQueue {
  #pieces: Uint8Array[] = [];
  #place = 0;
  readonly #hooked: Queued[] = [];
  #queued = 0;
  #sent = 0;
  /** What is still to be added of a message that was announced. */
  missingBytes = 0;

  /** The number of bytes that wait. */
  get bytes(): number {
    return this.#queued - this.#sent;
  }

  /** Begins a message whose bytes are added later. */
  announce(length: number): void {
    const prefix = new Uint8Array(PREFIX_BYTES);
    putU32(prefix, 1, length);
    this.add([prefix], undefined, true);
    this.missingBytes = length;
  }

  /** The pieces are not copied, so they must not change. */
  add(message: readonly Uint8Array[], hooks: SendHooks | undefined, isPlain = false): void {
    const prefix = new Uint8Array(PREFIX_BYTES);
    let length = 0;
    const isPart = this.missingBytes > 0;
    if (!isPlain && !isPart) this.#pieces.push(prefix);
    for (const piece of message) {
      length += piece.length;
      if (piece.length > 0) this.#pieces.push(piece);
    }
    putU32(prefix, 1, length);
    if (isPart) this.missingBytes -= length;
    this.#queued += length + (isPlain || isPart ? 0 : PREFIX_BYTES);
    if (hooks !== undefined) this.#hooked.push({ hooks, end: this.#queued });
  }

  /** Moves `length` bytes into the writer. The hooks that this makes due are added to `due`. */
  write(writer: FrameWriter, length: number, due: (() => void)[]): void {
    for (let left = length; left > 0; ) {
      const piece = this.#pieces[this.#place] as Uint8Array;
      if (piece.length <= left) this.#place++;
      else this.#pieces[this.#place] = piece.subarray(left);
      writer.put(piece.length <= left ? piece : piece.subarray(0, left));
      left -= piece.length;
    }
    if (2 * this.#place >= this.#pieces.length) {
      this.#pieces = this.#pieces.slice(this.#place);
      this.#place = 0;
    }
    this.#sent += length;
    let whole = 0;
    for (const { end, hooks } of this.#hooked) {
      const { taken } = hooks;
      if (this.#sent < end) break;
      whole++;
      if (taken !== undefined) due.push(() => taken(true));
    }
    // All at once, because each removal moves the rest of a long array.
    if (whole > 0) this.#hooked.splice(0, whole);
  }

  drop(due: (() => void)[]): void {
    this.#pieces = [];
    this.#place = 0;
    this.#sent = this.#queued;
    for (const { hooks } of this.#hooked.splice(0)) due.push(() => hooks.taken?.(false));
  }
}
