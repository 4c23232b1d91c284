/** The Huffman code of HPACK (RFC 7541, appendix B). It is canonical, so its lengths define it. */
import { ConnectionError, ERRORS } from "./frames.ts";

/** The number of bits of each byte's code, in base 36. The last one marks the end of a string. */
const LENGTHS: readonly number[] = [
  ..."dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca",
  ..."d67777777777777777777777878djde6f56565666577666567655677777fbeds",
  ..."kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn",
  ..."qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu",
].map((digit) => Number.parseInt(digit, 36));
const END_OF_STRING = 256;

/** All symbols in the order of their codes, and the number of codes of each length. */
const SYMBOLS: readonly number[] = [...LENGTHS.keys()].sort(
  (a, b) => (LENGTHS[a] as number) - (LENGTHS[b] as number) || a - b,
);
const COUNTS: readonly number[] = Array.from(
  { length: 31 },
  (_, bits) => LENGTHS.filter((length) => length === bits).length,
);

/** Returns one character for each byte. @throws ConnectionError */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  // Of the symbol that is being read: its bits, their number, the first code of that length and its place.
  let code = 0;
  let bits = 0;
  let first = 0;
  let place = 0;
  for (let at = start; at < end; at++) {
    for (let shift = 7; shift >= 0; shift--) {
      code = (code << 1) | (((bytes[at] as number) >> shift) & 1);
      const count = COUNTS[++bits] as number;
      if (code - first >= count) {
        place += count;
        first = (first + count) << 1;
        continue;
      }
      const symbol = SYMBOLS[place + code - first] as number;
      if (symbol === END_OF_STRING) throw malformed();
      text += String.fromCharCode(symbol);
      code = bits = first = place = 0;
    }
  }
  // The last byte is filled up with ones.
  if (bits > 7 || code !== (1 << bits) - 1) throw malformed();
  return text;
}

function malformed(): ConnectionError {
  return new ConnectionError(ERRORS.compression, "a Huffman code is malformed");
}
