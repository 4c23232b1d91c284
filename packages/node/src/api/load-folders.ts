/** Divides keys into the folders by which their traffic and sizes are summed. */

/** A longer segment of a key is an id, and no folder. The limit bounds the names in tables. */
const SEGMENT_LENGTH_MAX = 128;

/**
 * The position after the next slash from `start` on, or `start` if the key has no further folder. A slash
 * at the beginning of a key ends none.
 */
export function folderEnd(key: string, start: number): number {
  const end = Math.min(key.length, start + SEGMENT_LENGTH_MAX);
  for (let at = start; at < end; at++) {
    const code = key.charCodeAt(at);
    if (code === 0x2f && at > 0) return at + 1;
    // Bytes that were no UTF-8 can't be named, and the rights to them could not be checked.
    if (code === 0xfffd) break;
  }
  return start;
}

const LENIENT = new TextDecoder("utf-8", { ignoreBOM: true });

/** A key as {@link folderEnd} takes it. */
export function keyText(key: Uint8Array | string): string {
  return typeof key === "string" ? key : LENIENT.decode(key);
}
