/** Puts the frames of a block of headers together. */
import type { Frame } from "../wire/frame-reader.ts";
import {
  CONTINUATION,
  ConnectionError,
  END_HEADERS,
  END_STREAM,
  ERRORS,
  HAS_PRIORITY,
  PADDED,
} from "../wire/frames.ts";
import { HEADER_BYTES_MAX, HeaderDecoder } from "../wire/hpack.ts";

/** Enough for the largest block in frames of 1 KiB. */
const FRAMES_MAX = 64;
const PRIORITY_BYTES = 5;

export interface HeaderBlock {
  readonly id: number;
  readonly endsStream: boolean;
  readonly headers: ReturnType<HeaderDecoder["decode"]>;
}

/** The number of bytes at the end of a frame's payload that only pad it. @throws ConnectionError */
export function paddingOf({ bytes, end, flags, start }: Frame): number {
  if ((flags & PADDED) === 0) return 0;
  if (start < end && (bytes[start] as number) < end - start) return bytes[start] as number;
  throw new ConnectionError(ERRORS.protocol, "a frame is shorter than its padding");
}

export class HeaderBlocks {
  readonly #decoder = new HeaderDecoder();
  #begun: { readonly id: number; readonly flags: number; bytes: Uint8Array } | undefined;
  #frames = 0;

  /** Whether the next frame must continue a block. */
  get isWithinBlock(): boolean {
    return this.#begun !== undefined;
  }

  /** Takes HEADERS, CONTINUATION, or any frame within a block. @throws ConnectionError */
  take(frame: Frame): HeaderBlock | undefined {
    const begun = this.#begun;
    const { flags, id } = begun ?? frame;
    if ((frame.type === CONTINUATION) !== (begun !== undefined) || frame.id !== id || id === 0)
      throw new ConnectionError(ERRORS.protocol, "the frames of headers are out of order");
    const bytes = begun === undefined ? fragmentOf(frame) : this.#join(begun.bytes, frame);
    if ((frame.flags & END_HEADERS) === 0) {
      this.#begun = { id, flags, bytes };
      return undefined;
    }
    this.#begun = undefined;
    this.#frames = 0;
    return { id, endsStream: (flags & END_STREAM) !== 0, headers: this.#decoder.decode(bytes) };
  }

  #join(before: Uint8Array, { bytes, end, start }: Frame): Uint8Array {
    const length = before.length + end - start;
    if (++this.#frames >= FRAMES_MAX || length > HEADER_BYTES_MAX) {
      const message = `headers may have ${HEADER_BYTES_MAX} bytes in ${FRAMES_MAX} frames`;
      throw new ConnectionError(ERRORS.enhanceYourCalm, message);
    }
    const joined = new Uint8Array(length);
    joined.set(before);
    joined.set(bytes.subarray(start, end), before.length);
    return joined;
  }
}

function fragmentOf(frame: Frame): Uint8Array {
  const { bytes, flags } = frame;
  const start =
    frame.start + (flags & PADDED ? 1 : 0) + (flags & HAS_PRIORITY ? PRIORITY_BYTES : 0);
  const end = frame.end - paddingOf(frame);
  if (start > end) throw new ConnectionError(ERRORS.protocol, "a frame of headers is too short");
  return bytes.subarray(start, end);
}
