import { ByteReader, ByteWriter, crc32, DecodeError } from "@caucus/base";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { SessionAnswer, SessionRecord } from "../model/state-records.ts";
import { readFormatVersion } from "./field-codec.ts";

/** Format 2 exists since state level 3; format 3 since level 5, and only for sessions with an owner. */
export const SESSION_FORMAT = 3;

export function encodeSession(session: SessionRecord, level: number): Uint8Array {
  const isOld = level < STATE_LEVEL.history;
  const writer = new ByteWriter(64);
  if (session.owner === "") writer.u8(isOld ? 1 : 2);
  else {
    writer.u8(SESSION_FORMAT);
    writer.string(session.owner);
  }
  writer.varint(session.lastUsedMs);
  writer.varint(session.lowestUnanswered);
  if (!isOld) writer.varint(session.expiryRowMs);
  writer.varint(session.answers.size);
  for (const [sequence, { request, result }] of session.answers) {
    writer.varint(sequence);
    if (!isOld) writer.varint(request);
    writer.bytes(result);
  }
  return writer.finish();
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeSession(bytes: Uint8Array): SessionRecord {
  const reader = new ByteReader(bytes);
  const format = readFormatVersion(reader, 'state record "session"', SESSION_FORMAT);
  const isOld = format === 1;
  const owner = format < 3 ? "" : reader.string();
  const lastUsedMs = reader.varint();
  const lowestUnanswered = reader.varint();
  const expiryRowMs = isOld ? 0 : reader.varint();
  const answers = new Map<number, SessionAnswer>();
  const count = reader.count(2);
  for (let i = 0; i < count; i++) {
    const sequence = reader.varint();
    const request = isOld ? 0 : reader.varint();
    answers.set(sequence, { request, result: reader.bytes() });
  }
  if (answers.size !== count)
    throw new DecodeError("a session has two results for the same sequence");
  reader.end();
  return { lastUsedMs, lowestUnanswered, expiryRowMs, answers, owner };
}

/** Up to this size, the length of a request is part of its fingerprint. */
const LENGTH_RANGE = 2 ** 20;

/**
 * Tells the requests of one session apart: the CRC-32 of an encoded command, and its length. The
 * session tag must not be part of `command`.
 */
export function fingerprint(command: Uint8Array): number {
  return (command.length % LENGTH_RANGE) * 2 ** 32 + crc32(command);
}
