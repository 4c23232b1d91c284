import {
  areEqualBytes,
  ByteReader,
  ByteWriter,
  DecodeError,
  formatIp,
  parseIp,
} from "@caucus/base";
import type { ChitchatId } from "../core/chitchat-id.ts";
import type { SocketAddress } from "../core/socket-address.ts";
import { hashOf } from "./byte-hash.ts";

export function readString16(reader: ByteReader): string {
  return reader.utf8(reader.u16());
}

export function writeChitchatId(writer: ByteWriter, id: ChitchatId): void {
  writer.string16(id.nodeId);
  writer.u64BigInt(id.generationId);
  writeSocketAddress(writer, id.gossipAdvertiseAddress);
}

export function encodeId(id: ChitchatId): Uint8Array {
  const writer = new ByteWriter();
  writeChitchatId(writer, id);
  return writer.finish();
}

export function readChitchatId(reader: ByteReader): ChitchatId {
  return {
    nodeId: readString16(reader),
    generationId: reader.u64BigInt(),
    gossipAdvertiseAddress: readSocketAddress(reader),
  };
}

/**
 * A cache of ids by their encoded bytes, because every digest lists the same nodes. It is cleared
 * when it is full, because an attack may have filled it.
 */
class IdTable {
  readonly #ids = new Map<number, { readonly bytes: Uint8Array; readonly id: ChitchatId }>();

  /** Returns the same object for the same bytes while it is cached. */
  read(reader: ByteReader): ChitchatId {
    const start = reader.offset;
    reader.skip(reader.u16() + GENERATION_BYTES);
    const version = reader.u8();
    if (version !== 4 && version !== 6) throw unknownIpVersion(version);
    reader.skip((version === 4 ? 4 : 16) + PORT_BYTES);
    const bytes = reader.since(start);
    const hash = hashOf(bytes, 0, bytes.length);
    const known = this.#ids.get(hash);
    if (known !== undefined && areEqualBytes(known.bytes, bytes)) return known.id;
    const id = readChitchatId(new ByteReader(bytes));
    if (this.#ids.size >= IDS_MAX) this.#ids.clear();
    // Copy the bytes, because a view would keep the whole datagram in memory. Do not use `slice`:
    // on a Buffer, it returns a view.
    if (bytes.length <= ID_BYTES_MAX) this.#ids.set(hash, { bytes: new Uint8Array(bytes), id });
    return id;
  }
}

/** One cache for the whole process: ids never change, so several nodes can share them. */
export const KNOWN_IDS: IdTable = new IdTable();

const GENERATION_BYTES = 8;
const PORT_BYTES = 2;
const IDS_MAX = 4_096;
/** Ids with more encoded bytes are not cached. */
const ID_BYTES_MAX = 256;

function unknownIpVersion(version: number): DecodeError {
  return new DecodeError(`IP version must be 4 or 6, not ${version}`);
}

/**
 * Written in place of a link-local address with a zone, because the format has no room for the
 * zone.
 */
const UNSPECIFIED: readonly number[] = [0, 0, 0, 0];

/**
 * Writes the IP version as one byte, the octets in network order, and the port in little-endian
 * order.
 */
function writeSocketAddress(writer: ByteWriter, { host, port }: SocketAddress): void {
  const octets = parseIp(host) ?? UNSPECIFIED;
  writer.u8(octets.length === 4 ? 4 : 6);
  for (const octet of octets) writer.u8(octet);
  writer.u16(port);
}

function readSocketAddress(reader: ByteReader): SocketAddress {
  const version = reader.u8();
  if (version !== 4 && version !== 6) throw unknownIpVersion(version);
  const host = formatIp(reader.raw(version === 4 ? 4 : 16));
  return { host, port: reader.u16() };
}
