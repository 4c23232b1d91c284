/**
 * zstd as the reference library, compiled to WebAssembly. The decoder of node:zlib does not accept
 * exactly what ZSTD_decompress does: for example, it ignores other bytes after the last frame.
 */
import { compress, decompress, isLoaded } from "@foxglove/wasm-zstd";
import type { BlockCompression } from "./wire/compression.ts";

/** The default compression level, which the zstd crate also selects with level 0. */
const LEVEL = 3;

/**
 * The reference encoder writes into a buffer as long as its input and needs this many spare bytes
 * at the end. If compression saves less, it sends the block uncompressed, and so does this code.
 */
const SAVED_BYTES_MIN = 8;

// Compiling the library takes about 30 ms, once. All later calls are synchronous.
await isLoaded;

export const zstd: BlockCompression = {
  compress(block) {
    const frame = compress(block, LEVEL);
    return frame.length + SAVED_BYTES_MIN <= block.length ? frame : undefined;
  },
  decompress: (frames, bytesMax) => {
    // Readers are faster on plain arrays, and `subarray()` of a Buffer is slow.
    const { buffer, byteOffset, length } = decompress(frames, bytesMax);
    return new Uint8Array(buffer, byteOffset, length);
  },
};
