/** The public entry point "@caucus/chitchat/wire": stateless encoding and decoding. */
import { ByteReader, ByteWriter } from "@caucus/base";
import type { ChitchatId } from "./core/chitchat-id.ts";
import type { Delta } from "./core/delta.ts";
import type { Digest, GossipMessage } from "./core/message.ts";
import { readChitchatId, writeChitchatId } from "./wire/chitchat-id-codec.ts";
import { readDelta, writeDelta } from "./wire/delta-codec.ts";
import { readDigest, writeDigest } from "./wire/digest-codec.ts";
import { encodeWholeMessage, readMessage } from "./wire/message-codec.ts";
import { zstd } from "./zstd.ts";

export { DecodeError } from "@caucus/base";
export type { ChitchatId } from "./core/chitchat-id.ts";
export type { Delta, KeyStatus, KeyValueUpdate, NodeDelta } from "./core/delta.ts";
export type { Digest, GossipMessage, NodeDigest } from "./core/message.ts";
export type { SocketAddress } from "./core/socket-address.ts";
export { formatSocketAddress, parseSocketAddress } from "./core/socket-address.ts";
export { decodeSealHeader } from "./wire/seal-codec.ts";

/** Like all decoders here, throws only DecodeError, and ignores any bytes after the value. */
export function decodeChitchatId(bytes: Uint8Array): ChitchatId {
  return readChitchatId(new ByteReader(bytes));
}

export function decodeDigest(bytes: Uint8Array): Digest {
  return readDigest(new ByteReader(bytes));
}

/** If the delta expands to more than 8 MiB, cuts it after the last operation that fits. */
export function decodeDelta(bytes: Uint8Array): Delta {
  return readDelta(new ByteReader(bytes), zstd);
}

/** Decodes one datagram. */
export function decodeMessage(bytes: Uint8Array): GossipMessage {
  return readMessage(new ByteReader(bytes), zstd);
}

export function encodeChitchatId(id: ChitchatId): Uint8Array {
  return written((writer) => writeChitchatId(writer, id));
}

/** Writes the entries in ascending order of ids, whatever their order in `digest`. */
export function encodeDigest(digest: Digest): Uint8Array {
  return written((writer) => writeDigest(writer, digest));
}

/** Compresses blocks if that saves bytes. */
export function encodeDelta(delta: Delta): Uint8Array {
  return written((writer) => writeDelta(writer, delta, zstd));
}

/** Does not check whether the message fits into a datagram. */
export function encodeMessage(message: GossipMessage): Uint8Array {
  return encodeWholeMessage(message, zstd);
}

function written(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  write(writer);
  return writer.finish();
}
