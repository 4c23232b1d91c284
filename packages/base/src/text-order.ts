/**
 * Converts a key to text with one UTF-16 unit per byte. Such texts sort like the bytes, and can be
 * keys of maps. It passes each byte as an argument, which is fast for short keys, and safe for up to
 * 10,000 bytes.
 */
export function latin1(key: Uint8Array): string {
  return String.fromCharCode.apply(null, key as unknown as number[]);
}

/** Sorts after every result of {@link latin1}. */
export const END_TEXT = "\u0100";

/** Orders texts by their UTF-16 units. For texts with one unit per byte, this is the byte order. */
export function compareTexts(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/**
 * The form in which a search compares texts: without case, in any script, and with composed accents. It ends
 * in capitals, because the lower case of a sigma depends on its place in the word.
 */
export function searchForm(text: string): string {
  return text.toLowerCase().toUpperCase().normalize();
}

/** Returns the position of the first text that is not below `bound`. `ordered` must be sorted. */
export function lowerBound(ordered: readonly string[], bound: string): number {
  let low = 0;
  let high = ordered.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((ordered[middle] as string) < bound) low = middle + 1;
    else high = middle;
  }
  return low;
}
