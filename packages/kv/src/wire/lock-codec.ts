/** The bytes of fencing tokens and of the queues of locks (see docs/wire/kv.md). */

import {
  CLAIM_VALUE_BYTES_MAX,
  type FencingToken,
  LOCK_NAME_BYTES_MAX,
} from "../model/lock-command.ts";
import type { PlaceRecord, QueueRecord } from "../model/state-records.ts";
import {
  BOOLEAN,
  bytesField,
  type Field,
  type Fields,
  type RecordCodec,
  recordCodec,
  struct,
  U64,
  VARINT,
} from "./field-codec.ts";

export const LOCK: Field<Uint8Array> = bytesField(LOCK_NAME_BYTES_MAX);
export const CLAIM_VALUE: Field<Uint8Array> = bytesField(CLAIM_VALUE_BYTES_MAX);
export const TOKEN: Fields<FencingToken> = { lock: LOCK, token: VARINT };

export const QUEUE_RECORD: RecordCodec<QueueRecord> = recordCodec(
  "queue of a lock",
  struct<QueueRecord>({ first: U64, last: U64, length: VARINT }),
);
export const PLACE_RECORD: RecordCodec<PlaceRecord> = recordCodec(
  "place in a queue",
  struct<PlaceRecord>({
    token: VARINT,
    previous: U64,
    next: U64,
    attempt: VARINT,
    isConfirmed: BOOLEAN,
  }),
);
