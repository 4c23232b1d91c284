/**
 * The form of everything that people copy: a prefix that says what it is, then its bytes and their
 * CRC-32 in base64url. The checksum turns a typo into a message that says so.
 */
import { CaucusError, crc32 } from "@caucus/base";

const CHECKSUM_BYTES = 4;

export function encodeCheckedText(prefix: string, bytes: Uint8Array): string {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32BE(crc32(bytes, crc32(Buffer.from(prefix))));
  return prefix + Buffer.concat([bytes, checksum]).toString("base64url");
}

/** @throws CaucusError `invalid_argument`, which names `source` and never quotes the text. */
export function decodeCheckedText(prefix: string, text: string, source: string): Buffer {
  const bytes = Buffer.from(text.slice(prefix.length), "base64url").subarray(0, -CHECKSUM_BYTES);
  if (encodeCheckedText(prefix, bytes) === text) return bytes;
  throw new CaucusError(
    "invalid_argument",
    `${source} is mistyped or incomplete: its last characters do not fit the others`,
  );
}
