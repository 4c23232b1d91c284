/** Writes events as etcd's `Event`, straight into one buffer of the right size. */
import type { KeyEntry, KeyRecord } from "@caucus/kv";
import type { RevisionMessage } from "@caucus/node";
import { keyValueSize, nestedSize, writeField, writeKeyValue } from "../key-value-writer.ts";

/** The first byte of each field: its number, and whether a length follows. */
const EVENTS = 0x5a;
const TYPE = 0x08;
const KV = 0x12;
const PREV_KV = 0x1a;
const DELETE = 1;

const NOTHING: Uint8Array = new Uint8Array(0);

/** Watches that ask for the same get the same message. */
const encoded = new WeakMap<RevisionMessage, Buffer>();

/** An answer with nothing but these events. Answers that are joined have the fields of both. */
export function encodeEvents(message: RevisionMessage): Buffer {
  const known = encoded.get(message);
  if (known !== undefined) return known;
  let total = 0;
  const events = message.events.map(({ key, previous, record }) => {
    const type = record === undefined ? DELETE : 0;
    const kv: KeyEntry = { key, record: record ?? deletedAt(message.revision) };
    const prevKv = previous && { key, record: previous };
    const [kvBytes, prevBytes] = [keyValueSize(kv), prevKv ? keyValueSize(prevKv) : 0];
    const bytes = (type === DELETE ? 2 : 0) + nestedSize(kvBytes) + nestedSize(prevBytes);
    total += nestedSize(bytes);
    return { type, kv, prevKv, kvBytes, prevBytes, bytes };
  });
  // The message may be cached, and a slice of Node's pool would keep all of that alive.
  const target = Buffer.allocUnsafeSlow(total);
  let at = 0;
  for (const { bytes, kv, kvBytes, prevBytes, prevKv, type } of events) {
    at = writeField(target, writeField(target, at, EVENTS, bytes), TYPE, type);
    at = writeKeyValue(target, writeField(target, at, KV, kvBytes), kv);
    if (prevKv) at = writeKeyValue(target, writeField(target, at, PREV_KV, prevBytes), prevKv);
  }
  encoded.set(message, target);
  return target;
}

function deletedAt(modRevision: number): KeyRecord {
  return { value: NOTHING, createRevision: 0, modRevision, version: 0, lease: 0n };
}
