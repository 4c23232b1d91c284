/** Compresses the records of a backup, in the thread pool (docs/wire/backup.md). */
import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, constants, deflateRaw, inflateRaw } from "node:zlib";
import { CaucusError, DecodeError } from "@caucus/base";
import { SNAPSHOT_CHUNK_BYTES_MAX } from "@caucus/kv";
import { formatAt } from "./backup-format.ts";

/** Room for a usual chunk, so that it makes one trip to the pool. */
const OUTPUT_BYTES: number = 320 * 1_024;

/** Both levels are fast ones, because the node serves clients meanwhile. */
export function compress(chunk: Uint8Array, stateLevel: number): Promise<Buffer> {
  const chunkSize = chunk.length + 1_024;
  if (formatAt(stateLevel) === 1) return promisify(deflateRaw)(chunk, { level: 1, chunkSize });
  const params = { [constants.BROTLI_PARAM_QUALITY]: 1, [constants.BROTLI_PARAM_LGWIN]: 18 };
  return promisify(brotliCompress)(chunk, { params, chunkSize });
}

/** @throws DecodeError */
export async function decompress(payload: Buffer, format: number): Promise<Uint8Array> {
  try {
    const options = { maxOutputLength: SNAPSHOT_CHUNK_BYTES_MAX, chunkSize: OUTPUT_BYTES };
    const chunk = await (format === 1 ? promisify(inflateRaw) : promisify(brotliDecompress))(
      payload,
      options,
    );
    // Views of a plain array cost less than those of a Buffer, and each record has several.
    return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
  } catch (thrown) {
    throw new DecodeError(`a frame can't be decompressed: ${CaucusError.from(thrown).message}`);
  }
}
