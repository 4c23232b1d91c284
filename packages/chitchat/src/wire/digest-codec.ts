import { assert, type ByteReader, type ByteWriter } from "@caucus/base";
import { type ChitchatId, chitchatIdKey, compareChitchatIds } from "../core/chitchat-id.ts";
import type { Digest, NodeDigest } from "../core/message.ts";
import { encodeId, KNOWN_IDS } from "./chitchat-id-codec.ts";

/** Size of an entry without its id: heartbeat and two versions. */
export const DIGEST_ENTRY_BYTES = 24;
/** Size of the entry count at the start of a digest. */
export const DIGEST_HEADER_BYTES = 2;

/** An entry whose id is already encoded: ids never change, but the rest changes every round. */
export interface EncodedNodeDigest extends Omit<NodeDigest, "id"> {
  readonly encodedId: Uint8Array;
}

export function writeDigest(writer: ByteWriter, digest: Digest): void {
  const sorted = digest.toSorted((a, b) => compareChitchatIds(a.id, b.id));
  writeEncodedDigest(
    writer,
    sorted.map(({ id, ...rest }) => ({ encodedId: encodeId(id), ...rest })),
  );
}

/** `entries` must be in ascending order of ids. */
export function writeEncodedDigest(
  writer: ByteWriter,
  entries: readonly EncodedNodeDigest[],
): void {
  assert(entries.length <= 0xffff, `a digest must have at most 65535 nodes, not ${entries.length}`);
  writer.u16(entries.length);
  for (const { encodedId, heartbeat, lastGcVersion, maxVersion } of entries) {
    writer.raw(encodedId);
    writer.u64BigInt(heartbeat);
    writer.u64BigInt(lastGcVersion);
    writer.u64BigInt(maxVersion);
  }
}

/** Accepts entries in any order. If several have the same id, the last one counts. */
export function readDigest(reader: ByteReader): Digest {
  const count = reader.u16();
  const entries: NodeDigest[] = [];
  let isAscending = true;
  let previous: ChitchatId | undefined;
  for (let at = 0; at < count; at++) {
    const entry: NodeDigest = {
      id: KNOWN_IDS.read(reader),
      heartbeat: reader.u64BigInt(),
      lastGcVersion: reader.u64BigInt(),
      maxVersion: reader.u64BigInt(),
    };
    if (previous !== undefined && compareChitchatIds(previous, entry.id) >= 0) isAscending = false;
    previous = entry.id;
    entries.push(entry);
  }
  return isAscending ? entries : inOrder(entries);
}

function inOrder(entries: readonly NodeDigest[]): Digest {
  const byKey = new Map(entries.map((entry) => [chitchatIdKey(entry.id), entry]));
  return [...byKey.values()].sort((a, b) => compareChitchatIds(a.id, b.id));
}
