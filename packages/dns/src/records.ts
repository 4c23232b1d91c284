/** Records without their owners, ready to be copied into answers. */
import { crc32, encodeUtf8, parseIp } from "@caucus/base";
import { type Answer, encode } from "dns-packet";
import type { DnsRecord } from "./dns-record.ts";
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
export const DATA_AT = 10;
const INTERNET = 1;
const PRIORITY = 1;
const DOT = 0x2e;
const MAPPED: readonly number[] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];
/** More than a list has records. */
const PLACES: number = 2 ** 20;

export function recordOf(answer: Answer, identity = ""): DnsRecord {
  const bytes = encode({ answers: [answer] }).subarray(HEADER_BYTES + OWNER_BYTES);
  const host = answer.type === "CNAME" ? answer.data : undefined;
  return { type: bytes.readUInt16BE(0), bytes, rank: rankOf(identity), host, glue: undefined };
}

/** An IPv4 address that is mapped into IPv6, as a dual-stack socket reports it, counts as IPv4. */
export function octetsOf(address: string): readonly number[] | undefined {
  const octets = parseIp(address);
  const isMapped = octets?.length === 16 && MAPPED.every((octet, at) => octets[at] === octet);
  return isMapped ? octets.slice(MAPPED.length) : octets;
}

/** A or AAAA for an IP address, and CNAME for a host name. */
export function addressRecord(address: string, ttl: number): DnsRecord {
  const octets = octetsOf(address);
  if (octets === undefined)
    return recordOf({ name: ".", type: "CNAME", ttl, data: address }, address);
  const record = blankRecord(
    octets.length === 4 ? TYPES.A : TYPES.AAAA,
    ttl,
    octets.length,
    address,
  );
  record.bytes.set(octets, DATA_AT);
  return record;
}

/** `target` is in ASCII, and has no final dot. */
export function serviceRecord(
  {
    port,
    target,
    weight,
  }: { readonly port: number; readonly target: string; readonly weight: number },
  ttl: number,
  identity: string,
): DnsRecord {
  const record = blankRecord(TYPES.SRV, ttl, 6 + target.length + 2, identity);
  const { bytes } = record;
  bytes.writeUInt16BE(PRIORITY, DATA_AT);
  bytes.writeUInt16BE(weight, DATA_AT + 2);
  let lengthAt = bytes.writeUInt16BE(port, DATA_AT + 4);
  bytes.write(`.${target}\0`, lengthAt, "latin1");
  // Each dot becomes the length of the label after it.
  for (let at = lengthAt + 1; at < bytes.length; at++) {
    if (bytes[at] !== DOT && bytes[at] !== 0) continue;
    bytes[lengthAt] = at - lengthAt - 1;
    lengthAt = at;
  }
  return record;
}

/** The caller writes all of its data. With the library, a large service would block the node for seconds. */
function blankRecord(type: number, ttl: number, dataBytes: number, identity: string): DnsRecord {
  const bytes = Buffer.allocUnsafe(DATA_AT + dataBytes);
  bytes.writeUInt16BE(type, 0);
  bytes.writeUInt16BE(INTERNET, 2);
  bytes.writeUInt32BE(ttl, 4);
  bytes.writeUInt16BE(dataBytes, 8);
  return { type, bytes, rank: rankOf(identity), host: undefined, glue: undefined };
}

/** `target` is the name with which the record's data ends. */
export function withGlue(record: DnsRecord, target: string, address: DnsRecord): DnsRecord {
  const { bytes, rank, type } = record;
  const { host } = address;
  const glue =
    host === undefined
      ? { name: target, nameBytes: target.length + 2, record: address }
      : undefined;
  return { type, bytes, rank, host, glue };
}

/** CRC-32 alone would keep names that are alike close together. */
export function rankOf(text: string): number {
  const mixed = Math.imul(crc32(encodeUtf8(text)), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0;
}

export function byRank(records: readonly DnsRecord[]): readonly DnsRecord[] {
  // Numbers sort several times faster than objects, so each record becomes its rank and its place.
  const order = new Float64Array(records.map(({ rank }, place) => rank * PLACES + place)).sort();
  return records.map((_, at) => records[(order[at] as number) % PLACES] as DnsRecord);
}
