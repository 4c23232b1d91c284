/** Writes an answer. Only owners are compressed: Go refuses a compressed target of SRV. */

import { partitionPoint } from "@caucus/base";
import type { DnsRecord } from "./dns-record.ts";
import { CODES, type Code, HEADER_BYTES, type Query } from "./query.ts";
import { DATA_AT } from "./records.ts";

export const UDP_BYTES_MIN = 512;
export const UDP_BYTES_MAX = 8_192;
export const TCP_BYTES_MAX = 65_535;

const POINTER = 0xc000;
const POINTER_BYTES = 2;
const POINTED_MAX = 0x3fff;
/** The root, type OPT, our size, and no flags or options. */
const OPTION: Buffer = Buffer.of(0, 0, 41, UDP_BYTES_MAX >> 8, 0, 0, 0, 0, 0, 0, 0);

export interface Finding {
  readonly code: Code;
  /** CNAMEs that lead from the question to the name of `answers`, in that order. */
  readonly aliases?: readonly DnsRecord[];
  /** In the order of their ranks. */
  readonly answers: readonly DnsRecord[];
  /** For an answer without records: the zone's SOA, and by how many labels its name is shorter. */
  readonly authority?: { readonly record: DnsRecord; readonly labelsBefore: number };
}

const scratch: Buffer = Buffer.allocUnsafeSlow(TCP_BYTES_MAX);

/**
 * V15: if not all records fit, those that follow `clientRank` are sent. So one client keeps getting the
 * same ones, and the clients together get all. Only their order is random.
 */
export function writeReply(
  query: Query,
  finding: Finding,
  bytesMax: number,
  clientRank: () => number,
): Buffer {
  const { aliases = [], answers: all, authority, code } = finding;
  const { ednsBytes, head } = query;
  const end = bytesMax - (ednsBytes === undefined ? 0 : OPTION.length);
  let at = head.copy(scratch);
  const add = (owner: number, { bytes }: DnsRecord): void => {
    at = scratch.writeUInt16BE(POINTER | owner, at);
    at += bytes.copy(scratch, at);
  };
  let [name, followed] = [HEADER_BYTES, 0];
  for (const alias of aliases) {
    if (at + POINTER_BYTES + alias.bytes.length > end) break;
    const target = at + POINTER_BYTES + DATA_AT;
    add(name, alias);
    [name, followed] = [target, followed + 1];
  }
  const answers = followed < aliases.length ? [] : shuffled(fitting(all, end - at, clientRank));
  const ends = answers.map((record) => {
    add(name, record);
    return at;
  });
  const hasAuthority =
    authority !== undefined && at + POINTER_BYTES + authority.record.bytes.length <= end;
  if (hasAuthority) add(labelAt(head, authority.labelsBefore), authority.record);
  const glued = new Set<string>();
  for (const [place, { glue }] of answers.entries()) {
    const owner = (ends[place] as number) - (glue?.nameBytes ?? 0);
    if (glue === undefined || glued.has(glue.name) || owner > POINTED_MAX) continue;
    if (at + POINTER_BYTES + glue.record.bytes.length > end) break;
    glued.add(glue.name);
    add(owner, glue.record);
  }
  if (ednsBytes !== undefined) {
    OPTION.copy(scratch, at);
    scratch[at + 5] = CODES[code] >> 4;
    scratch[at + 7] = query.wantsDnssec ? 0x80 : 0;
    at += OPTION.length;
  }
  const isAuthoritative = code === "NOERROR" || code === "NXDOMAIN";
  const isCut = answers.length < all.length || (authority !== undefined && !hasAuthority);
  // The opcode and the wish for recursion are echoed. Recursion is never available.
  scratch[2] =
    0x80 | (head.readUInt8(2) & 0x79) | (isAuthoritative ? 0x04 : 0) | (isCut ? 0x02 : 0);
  scratch[3] = CODES[code] & 0x0f;
  scratch.writeUInt16BE(head.length > HEADER_BYTES ? 1 : 0, 4);
  scratch.writeUInt16BE(followed + answers.length, 6);
  scratch.writeUInt16BE(hasAuthority ? 1 : 0, 8);
  scratch.writeUInt16BE(glued.size + (ednsBytes === undefined ? 0 : 1), 10);
  return Buffer.from(scratch.subarray(0, at));
}

function fitting(all: readonly DnsRecord[], room: number, clientRank: () => number): DnsRecord[] {
  const from = (first: number): DnsRecord[] => {
    const taken: DnsRecord[] = [];
    for (let left = room; taken.length < all.length; ) {
      const record = all[(first + taken.length) % all.length] as DnsRecord;
      left -= POINTER_BYTES + record.bytes.length;
      if (left < 0) break;
      taken.push(record);
    }
    return taken;
  };
  const whole = from(0);
  if (whole.length === all.length) return whole;
  const start = clientRank();
  return from(partitionPoint(all, ({ rank }) => rank < start));
}

function shuffled(records: DnsRecord[]): DnsRecord[] {
  for (let last = records.length - 1; last > 0; last--) {
    const other = Math.floor(Math.random() * (last + 1));
    [records[last], records[other]] = [records[other] as DnsRecord, records[last] as DnsRecord];
  }
  return records;
}

function labelAt(head: Buffer, labelsBefore: number): number {
  let at = HEADER_BYTES;
  for (let label = 0; label < labelsBefore; label++) at += 1 + head.readUInt8(at);
  return at;
}
