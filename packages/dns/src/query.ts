/** Reads a query. The library alters labels that have dots or are not UTF-8, so those are read here. */
import { foldCase } from "@caucus/registry";
import { decode } from "dns-packet";

export const HEADER_BYTES = 12;
export const CODES = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;
export type Code = keyof typeof CODES;

const NAME_BYTES_MAX = 255;
const CLASSES: readonly number[] = [1, 255];

export interface Query {
  /** The header and the question, as they came. Only the header if the question can't be read. */
  readonly head: Buffer;
  /** In lower case. */
  readonly labels: readonly string[];
  readonly type: number;
  /** The size that the client offers by EDNS; undefined without that. */
  readonly ednsBytes: number | undefined;
  /** The DO bit of EDNS, which the answer must echo (RFC 3225). */
  readonly wantsDnssec: boolean;
  /** The error code for a query that is malformed or unsupported; its question is then not looked up. */
  readonly refusal: Code | undefined;
}

/** Undefined for what deserves no answer: answering an answer could make two servers talk for ever. */
export function readQuery(bytes: Buffer): Query | undefined {
  if (bytes.length < HEADER_BYTES || bytes.readUInt8(2) >= 0x80) return undefined;
  const refused = (refusal: Code): Query => {
    const head = bytes.subarray(0, HEADER_BYTES);
    return { head, labels: [], type: 0, ednsBytes: undefined, wantsDnssec: false, refusal };
  };
  if ((bytes.readUInt8(2) & 0x78) !== 0) return refused("NOTIMP");
  // The counts are judged first, because they decide how much work decoding is.
  const others = bytes.readUInt16BE(10);
  if (bytes.readUInt16BE(4) !== 1 || bytes.readUInt32BE(6) !== 0 || others > 2)
    return refused("FORMERR");
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = bytes[at]; length !== 0; length = bytes[at]) {
    if (length === undefined || length > 63 || at + length - HEADER_BYTES + 2 > NAME_BYTES_MAX) {
      return refused("FORMERR");
    }
    labels.push(foldCase(bytes.toString("utf8", at + 1, at + 1 + length)));
    at += 1 + length;
  }
  if (at + 5 > bytes.length) return refused("FORMERR");
  const edns = others === 0 ? NO_EDNS : ednsOf(bytes);
  if (edns === undefined) return refused("FORMERR");
  const isOfInternet = CLASSES.includes(bytes.readUInt16BE(at + 3));
  const refusal = edns.version > 0 ? "BADVERS" : isOfInternet ? undefined : "REFUSED";
  const head = bytes.subarray(0, at + 5);
  const { bytes: ednsBytes, wantsDnssec } = edns;
  return { head, labels, type: bytes.readUInt16BE(at + 1), ednsBytes, wantsDnssec, refusal };
}

interface Edns {
  readonly bytes: number | undefined;
  readonly version: number;
  readonly wantsDnssec: boolean;
}

const NO_EDNS: Edns = { bytes: undefined, version: 0, wantsDnssec: false };

function ednsOf(bytes: Buffer): Edns | undefined {
  try {
    const [option, ...more] = (decode(bytes).additionals ?? []).filter(
      (record) => record.type === "OPT",
    );
    if (option === undefined) return NO_EDNS;
    return more.length > 0
      ? undefined
      : { bytes: option.udpPayloadSize, version: option.ednsVersion, wantsDnssec: option.flag_do };
  } catch {
    return undefined;
  }
}
