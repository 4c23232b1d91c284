/** Records without their owners, ready to be copied into answers. */
import { crc32, encodeUtf8, parseIp } from "@caucus/base";
import { type Answer, encode } from "dns-packet";
import { HEADER_BYTES } from "./query.ts";

export const TYPES = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  ANY: 255,
} as const;

/** The library is given the root as the owner. */
const OWNER_BYTES = 1;

export interface DnsRecord {
  readonly type: number;
  /** All that follows the owner: type, class, time to live, length and data. */
  readonly bytes: Buffer;
  /** Its place among the others, when they don't all fit. */
  readonly rank: number;
  /** For SRV and NS: the address of the name with which the data ends. */
  readonly glue?:
    | { readonly name: string; readonly nameBytes: number; readonly record: DnsRecord }
    | undefined;
}

export function recordOf(answer: Answer, identity = ""): DnsRecord {
  const bytes = encode({ answers: [answer] }).subarray(HEADER_BYTES + OWNER_BYTES);
  return { type: bytes.readUInt16BE(0), bytes, rank: rankOf(identity) };
}

/** A or AAAA for an IP address, and CNAME for a host name. */
export function addressRecord(address: string, ttl: number): DnsRecord {
  const octets = parseIp(address);
  const type = octets === undefined ? "CNAME" : octets.length === 4 ? "A" : "AAAA";
  return recordOf({ name: ".", type, ttl, data: address }, address);
}

/** `target` is the name with which the record's data ends. */
export function withGlue(record: DnsRecord, target: string, address: DnsRecord): DnsRecord {
  if (address.type === TYPES.CNAME) return record;
  return { ...record, glue: { name: target, nameBytes: target.length + 2, record: address } };
}

/** CRC-32 alone would keep names that are alike close together. */
export function rankOf(text: string): number {
  const mixed = Math.imul(crc32(encodeUtf8(text)), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0;
}

export function byRank(records: Iterable<DnsRecord>): readonly DnsRecord[] {
  return [...records].sort((a, b) => a.rank - b.rank);
}
