/** The header of a sealed datagram (see docs/wire/sealed-gossip.md). */
import { ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import { HEADER_BYTES } from "./limits.ts";

const MAGIC = 0x5eca;
const VERSION = 1;
const KINDS = ["message", "hello", "greeting"] as const;

export const SESSION_BYTES = 12;
/** How much of the addressee's session a datagram repeats. */
export const ADDRESSEE_BYTES = 8;
export const SEAL_HEADER_BYTES = 44;
export const TAG_BYTES = 16;
/** How much longer sealing makes a message. */
export const SEAL_BYTES: number = SEAL_HEADER_BYTES + TAG_BYTES;

/** One run of a node, at one moment. */
export interface Stamp {
  /** Random for each run. */
  readonly session: Uint8Array;
  /** Since the run began, by the node's own clock. */
  readonly seconds: number;
}

export interface SealHeader {
  /** A hello asks for a greeting, and a greeting tells the sender's stamp. */
  readonly kind: (typeof KINDS)[number];
  readonly keyId: number;
  /** Numbers all datagrams of the sender's session, from 1. */
  readonly counter: number;
  readonly sender: Stamp;
  /** The latest stamp that the sender has from the addressee. Zeros in a hello. */
  readonly addressee: Stamp;
}

export function encodeSealHeader(header: SealHeader): Uint8Array {
  const writer = new ByteWriter(SEAL_HEADER_BYTES);
  writer.u16(MAGIC);
  writer.u8(VERSION);
  writer.u8(KINDS.indexOf(header.kind));
  writer.u32(header.keyId);
  writer.u64(header.counter);
  writer.raw(header.sender.session);
  writer.u32(header.sender.seconds);
  writer.raw(header.addressee.session.slice(0, ADDRESSEE_BYTES));
  writer.u32(header.addressee.seconds);
  return writer.finish();
}

/** Returns undefined unless the datagram has the form of a sealed one. Proves nothing. */
export function decodeSealHeader(datagram: Uint8Array): SealHeader | undefined {
  if (datagram.length < SEAL_BYTES + HEADER_BYTES) return undefined;
  const reader = new ByteReader(datagram);
  if (reader.u16() !== MAGIC || reader.u8() !== VERSION) return undefined;
  const kind = KINDS[reader.u8()];
  if (kind === undefined) return undefined;
  try {
    return {
      kind,
      keyId: reader.u32(),
      counter: reader.u64(),
      sender: readStamp(reader, SESSION_BYTES),
      addressee: readStamp(reader, ADDRESSEE_BYTES),
    };
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function readStamp(reader: ByteReader, sessionBytes: number): Stamp {
  // A copy, because a view would keep the whole datagram in memory.
  return { session: new Uint8Array(reader.raw(sessionBytes)), seconds: reader.u32() };
}

/** G27: a key belongs to one session, and a session uses each counter once. */
export function nonceOf(counter: number): Uint8Array {
  const writer = new ByteWriter(12);
  writer.u32(0);
  writer.u64(counter);
  return writer.finish();
}

/** The part of a counter by which a greeting names the datagram that it answers. */
export function shortCounter(counter: number): number {
  return counter % 2 ** 32;
}

/** As long as the shortest message, so that a greeting is never longer than what it answers. */
export function encodeGreeting(answeredCounter: number): Uint8Array {
  const writer = new ByteWriter(HEADER_BYTES);
  writer.u32(shortCounter(answeredCounter));
  return writer.finish();
}

export function decodeGreeting(body: Uint8Array): number {
  return new ByteReader(body).u32();
}
