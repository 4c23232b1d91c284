import { crc32 } from "@caucus/base";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { SessionAnswer, SessionRecord } from "../model/state-records.ts";
import {
  bytesField,
  implied,
  mapOf,
  struct,
  textField,
  VARINT,
  versionedCodec,
} from "./field-codec.ts";

/** Format 2 exists since state level 3; format 3 since level 5, and only for sessions with an owner. */
const SESSION = versionedCodec('state record "session"', 3, (format) => {
  const sinceFormat2 = format >= 2 ? VARINT : implied(0);
  const answer = struct<SessionAnswer>({ request: sinceFormat2, result: bytesField() });
  return struct<SessionRecord>({
    owner: format >= 3 ? textField() : implied(""),
    lastUsedMs: VARINT,
    lowestUnanswered: VARINT,
    expiryRowMs: sinceFormat2,
    answers: mapOf(VARINT, answer, "a session has two results for the same sequence"),
  });
});

export function encodeSession(session: SessionRecord, level: number): Uint8Array {
  if (session.owner !== "") return SESSION.encode(session, 3);
  return SESSION.encode(session, level < STATE_LEVEL.history ? 1 : 2);
}

/** @throws DecodeError, or its subclass NewerFormatError */
export function decodeSession(bytes: Uint8Array): SessionRecord {
  return SESSION.decode(bytes);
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
