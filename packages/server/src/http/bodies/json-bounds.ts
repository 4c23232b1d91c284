/**
 * Maximum nesting of arrays and objects. A transaction has three levels, and each one within another
 * has three more.
 */
export const JSON_DEPTH_MAX = 32;

/**
 * Maximum number of values in a body. Enough for any transaction: it has at most 1,024 operations
 * and conditions, with eight fields each.
 */
export const JSON_VALUES_MAX = 10_000;

/** Searching is far faster than looking at each byte, but only if it gets far. */
const LOOKED_BYTES = 128;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/**
 * H32: checks the depth and the number of values of JSON text as it arrives, by counting brackets
 * and commas outside strings. `JSON.parse` takes at least 0.1 µs for each value, so a few megabytes
 * of brackets would block the event loop for a second. This check takes at most 2 ms per megabyte, spread
 * over the pieces. It does not check whether the text is valid JSON.
 */
export class JsonBounds {
  #isInString: boolean = false;
  #isEscaped: boolean = false;
  #depth = 0;
  #values = 0;

  /** Checks the next piece. Returns what is wrong, if anything; later pieces then need no check. */
  take(bytes: Uint8Array): string | undefined {
    let at = 0;
    while (at < bytes.length) {
      at = this.#isInString ? this.#passString(bytes, at) : this.#passStructure(bytes, at);
      if (this.#depth > JSON_DEPTH_MAX) {
        return `the body is nested deeper than ${JSON_DEPTH_MAX} levels, which is the limit`;
      }
      if (this.#values > JSON_VALUES_MAX) {
        return `the body has more than ${JSON_VALUES_MAX} values, which is the limit`;
      }
    }
    return undefined;
  }

  /** Skips to the end of the string or of the piece. */
  #passString(bytes: Uint8Array, from: number): number {
    let at = from;
    if (this.#isEscaped) {
      this.#isEscaped = false;
      at++;
    }
    while (at < bytes.length) {
      for (const end = Math.min(at + LOOKED_BYTES, bytes.length); at < end; at++) {
        const byte = bytes[at];
        if (byte === QUOTE) {
          this.#isInString = false;
          return at + 1;
        }
        if (byte === BACKSLASH) at++;
      }
      if (at < bytes.length) at = passPlainText(bytes, at);
    }
    // The piece ended with a backslash: the character that it escapes is in the next piece.
    this.#isEscaped = at > bytes.length;
    return bytes.length;
  }

  /**
   * Scans until a string begins, a limit is exceeded or the piece ends. Every opening bracket and
   * every comma counts as one value, because a value follows it.
   */
  #passStructure(bytes: Uint8Array, from: number): number {
    let depth = this.#depth;
    let values = this.#values;
    let at = from;
    while (at < bytes.length && depth <= JSON_DEPTH_MAX && values <= JSON_VALUES_MAX) {
      const byte = bytes[at++];
      if (byte === QUOTE) {
        this.#isInString = true;
        break;
      }
      if (byte === COMMA) values++;
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
        values++;
        depth++;
      } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--;
    }
    this.#depth = depth;
    this.#values = values;
    return at;
  }
}

/** The place of the next quote or of the end, or that of the backslash which escapes what is there. */
function passPlainText(bytes: Uint8Array, from: number): number {
  const quote = bytes.indexOf(QUOTE, from);
  const end = quote === -1 ? bytes.length : quote;
  let plainEnd = end;
  while (plainEnd > from && bytes[plainEnd - 1] === BACKSLASH) plainEnd--;
  return end - ((end - plainEnd) % 2);
}
