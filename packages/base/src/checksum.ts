let zlib: typeof import("node:zlib") | undefined;

/**
 * CRC-32 (IEEE 802.3, reflected) of `bytes`; pass the previous result as `seed` to continue.
 * Detects damage, not malice.
 */
export function crc32(bytes: Uint8Array, seed = 0): number {
  // No import, because browsers load this package too.
  zlib ??= process.getBuiltinModule("node:zlib");
  // zlib answers 0 for an empty array that has no memory, whatever the seed.
  return bytes.length === 0 ? seed : zlib.crc32(bytes, seed);
}
