/** All keys in [from, to). An undefined `to` means the end of the key space. */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** One key or a range. */
export type KeySelection = { readonly key: Uint8Array } | KeyRange;

export function rangeOf(keys: KeySelection): KeyRange {
  return "key" in keys ? { from: keys.key, to: keyAfter(keys.key) } : keys;
}

export function isInside({ from, to }: KeyRange, key: Uint8Array): boolean {
  return compareBytes(from, key) <= 0 && (to === undefined || compareBytes(key, to) < 0);
}

const SHOWN_BYTES_MAX = 100;

/** The simplest way to name some keys. */
export function simplify(keys: KeySelection): KeySelection | { readonly prefix: Uint8Array } {
  if ("key" in keys) return keys;
  const { from, to } = keys;
  const endsAt = (end: Uint8Array | undefined): boolean =>
    to === undefined || end === undefined ? to === end : compareBytes(to, end) === 0;
  if (endsAt(keyAfter(from))) return { key: from };
  return endsAt(prefixEnd(from)) ? { prefix: from } : keys;
}

/** Names keys in a message, such as `the keys that begin with "a/"`. */
export function describeKeys(selection: KeySelection): string {
  const keys = simplify(selection);
  if ("key" in keys) return `the key ${quoteKey(keys.key)}`;
  if ("prefix" in keys) {
    const { prefix } = keys;
    return prefix.length === 0 ? "all keys" : `the keys that begin with ${quoteKey(prefix)}`;
  }
  const end = keys.to === undefined ? "on" : `up to ${quoteKey(keys.to)}`;
  return `the keys from ${quoteKey(keys.from)} ${end}`;
}

/** Escapes all but printable ASCII. Sessions store the text, so it must never change (K4). */
export function quoteKey(key: Uint8Array): string {
  const shown = Array.from(key.subarray(0, SHOWN_BYTES_MAX), (byte) =>
    byte >= 0x20 && byte < 0x7f
      ? String.fromCharCode(byte)
      : `\\x${byte.toString(16).padStart(2, "0")}`,
  );
  return `"${shown.join("")}${key.length > SHOWN_BYTES_MAX ? "..." : ""}"`;
}

/**
 * Compares in unsigned byte order; a prefix sorts first. Returns a negative
 * number, 0 or a positive one.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Returns the smallest key above `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/**
 * Returns the smallest key above every key that starts with `prefix`; undefined if there is none.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array | undefined {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return undefined;
  // Do not use `slice`: on a Node.js Buffer it returns a view, and the next
  // line would change `prefix`.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1] = (end[length - 1] as number) + 1;
  return end;
}

/** Whether all of the keys are in one of the ordered ranges. An empty range counts as its first key. */
export function covers(ranges: readonly KeyRange[], keys: KeySelection): boolean {
  const first = "key" in keys ? keys.key : keys.from;
  const range = rangeReaching(ranges, first);
  if (range === undefined || compareBytes(first, range.from) < 0) return false;
  return "key" in keys || !endsLater(keys, range);
}

/** The first of the ordered ranges that ends after the key. */
export function rangeReaching(ranges: readonly KeyRange[], key: Uint8Array): KeyRange | undefined {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const { to } = ranges[middle] as KeyRange;
    if (to === undefined || compareBytes(key, to) < 0) high = middle;
    else low = middle + 1;
  }
  return ranges[low];
}

export function endsLater({ to }: KeyRange, than: KeyRange): boolean {
  return than.to !== undefined && (to === undefined || compareBytes(to, than.to) > 0);
}

/** Undefined if the ranges have no key in common. */
export function commonPart(a: KeyRange, b: KeyRange): KeyRange | undefined {
  const from = compareBytes(a.from, b.from) > 0 ? a.from : b.from;
  const to = endsLater(a, b) ? b.to : a.to;
  return to === undefined || compareBytes(from, to) < 0 ? { from, to } : undefined;
}

/** The parts of `range` that lie in `allowed`, in its order. Without `allowed`, the whole range. */
export function partsWithin(
  allowed: readonly KeyRange[] | undefined,
  range: KeyRange,
): readonly KeyRange[] {
  return allowed?.flatMap((each) => commonPart(each, range) ?? []) ?? [range];
}
