/** Undefined for anything but the decimal text of an unsigned number of 64 bits. */
export function parseU64(text: string): bigint | undefined {
  return /^\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n ? BigInt(text) : undefined;
}
