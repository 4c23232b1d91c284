import { ByteReader, ByteWriter, DecodeError } from "@caucus/base";
import type { EventsPart, KeyEvent } from "../model/event.ts";
import { readFormatVersion } from "./format-version.ts";

const EVENTS_FORMAT = 1;

/** The number of a kind on the wire is its position in this list, so only append to it. */
const KINDS: readonly KeyEvent["kind"][] = ["put", "delete", "expired", "revoked"];

export function encodeEvents({ elapsedMs, events }: EventsPart): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(EVENTS_FORMAT);
  writer.varint(elapsedMs);
  writer.varint(events.length);
  for (const { kind, key, previousBytes, previousRevision } of events) {
    writer.u8(KINDS.indexOf(kind));
    writer.varint(previousRevision);
    writer.varint(previousBytes);
    writer.bytes(key);
  }
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError. The keys are views into `bytes`. */
export function decodeEvents(bytes: Uint8Array): EventsPart {
  const reader = new ByteReader(bytes);
  readFormatVersion(reader, "events", EVENTS_FORMAT);
  const elapsedMs = reader.varint();
  const count = reader.count(4);
  const events: KeyEvent[] = [];
  for (let place = 0; place < count; place++) {
    const number = reader.u8();
    const kind = KINDS[number];
    if (kind === undefined) {
      throw new DecodeError(`event kind must be 0 to ${KINDS.length - 1}, not ${number}`);
    }
    const previousRevision = reader.varint();
    const previousBytes = reader.varint();
    events.push({ kind, key: reader.bytes(), previousRevision, previousBytes });
  }
  reader.end();
  return { elapsedMs, events };
}
