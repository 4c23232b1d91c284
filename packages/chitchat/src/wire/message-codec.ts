/** Encodes and decodes the messages of a handshake (see docs/wire/chitchat.md). */
import { assertNever, type ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import type { Digest, GossipMessage } from "../core/message.ts";
import { readString16 } from "./chitchat-id-codec.ts";
import type { BlockCompression } from "./compression.ts";
import { type NewsAbove, readDelta, writeDelta } from "./delta-codec.ts";
import { readDigest, writeDigest } from "./digest-codec.ts";

const MAGIC = 0xb053;
const PROTOCOL_VERSION = 0;

const SYN = 0;
const SYN_ACK = 1;
const ACK = 2;
const BAD_CLUSTER = 3;

function startMessage(type: number): ByteWriter {
  const writer = new ByteWriter(1_024);
  writer.u16(MAGIC);
  writer.u8(PROTOCOL_VERSION);
  writer.u8(type);
  return writer;
}

/** The byte after the end of a Syn that marks it as a probe. Other implementations ignore it. */
const PROBE = 1;

/**
 * Here and below, `digest` and `delta` are already encoded, because their size decides what they
 * contain.
 */
export function encodeSyn(digest: Uint8Array, clusterId: string, isProbe = false): Uint8Array {
  const writer = startMessage(SYN);
  writer.raw(digest);
  writer.string16(clusterId);
  if (isProbe) writer.u8(PROBE);
  return writer.finish();
}

export function encodeSynAck(digest: Uint8Array, delta: Uint8Array): Uint8Array {
  const writer = startMessage(SYN_ACK);
  writer.raw(digest);
  writer.raw(delta);
  return writer.finish();
}

export function encodeAck(delta: Uint8Array): Uint8Array {
  const writer = startMessage(ACK);
  writer.raw(delta);
  return writer.finish();
}

export function encodeBadCluster(): Uint8Array {
  return startMessage(BAD_CLUSTER).finish();
}

/** Encodes a message of any size. Use {@link DeltaWriter} to limit the size of a delta. */
export function encodeWholeMessage(
  message: GossipMessage,
  compression: BlockCompression,
): Uint8Array {
  switch (message.kind) {
    case "syn":
      return encodeSyn(encodedDigest(message.digest), message.clusterId, message.isProbe);
    case "syn-ack":
      return encodeSynAck(encodedDigest(message.digest), encodedDelta(message, compression));
    case "ack":
      return encodeAck(encodedDelta(message, compression));
    case "bad-cluster":
      return encodeBadCluster();
    default:
      return assertNever(message);
  }
}

function encodedDigest(digest: Digest): Uint8Array {
  const writer = new ByteWriter();
  writeDigest(writer, digest);
  return writer.finish();
}

function encodedDelta(
  { delta }: Extract<GossipMessage, { kind: "syn-ack" | "ack" }>,
  compression: BlockCompression,
): Uint8Array {
  const writer = new ByteWriter();
  writeDelta(writer, delta, compression);
  return writer.finish();
}

/** Whether the datagram begins with the magic number of a message that is not sealed. */
export function isPlainMessage(datagram: Uint8Array): boolean {
  return datagram[0] === (MAGIC & 0xff) && datagram[1] === MAGIC >> 8;
}

/** Ignores bytes after the end of the message, as every implementation does. */
export function readMessage(
  reader: ByteReader,
  compression: BlockCompression,
  newsAbove?: NewsAbove,
): GossipMessage {
  const magic = reader.u16();
  const version = reader.u8();
  if (magic !== MAGIC) throw new DecodeError(`magic number must be ${MAGIC}, not ${magic}`);
  if (version !== PROTOCOL_VERSION) {
    throw new DecodeError(`protocol version must be ${PROTOCOL_VERSION}, not ${version}`);
  }
  const type = reader.u8();
  switch (type) {
    case SYN: {
      const digest = readDigest(reader);
      const syn = { kind: "syn", clusterId: readString16(reader), digest } as const;
      const isProbe = reader.remaining === 1 && reader.u8() === PROBE;
      return isProbe ? { ...syn, isProbe } : syn;
    }
    case SYN_ACK: {
      const digest = readDigest(reader);
      return { kind: "syn-ack", digest, delta: readDelta(reader, compression, newsAbove) };
    }
    case ACK:
      return { kind: "ack", delta: readDelta(reader, compression, newsAbove) };
    case BAD_CLUSTER:
      return { kind: "bad-cluster" };
    default:
      throw new DecodeError(`message type must be 0 to 3, not ${type}`);
  }
}
