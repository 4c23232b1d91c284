/**
 * Encodes and decodes the results of commands. Sessions keep them, and the leader sends them to the
 * node that forwarded the command.
 */

import { OPERATIONS_MAX, VALUE_BYTES_MAX } from "../model/command.ts";
import { CONSUL_FAILURES, type ConsulOutcome } from "../model/consul-command.ts";
import type { KeyEntry, KeyRecord } from "../model/record.ts";
import type { CommandResult, OperationResult, RefusedResult } from "../model/result.ts";
import { TRANSACT_DEPTH_MAX } from "../model/txn.ts";
import { DEFERRAL } from "./deletion-codec.ts";
import {
  atMost,
  BOOLEAN,
  type Field,
  type Fields,
  KEY,
  listOf,
  oneOf,
  optional,
  recordCodec,
  struct,
  textField,
  tooDeep,
  U64,
  VARINT,
  variants,
} from "./field-codec.ts";
import { decodeRecord, encodeRecord } from "./record-codec.ts";

type RefusalReason = RefusedResult["reason"];

/** A reason's number is its position in this list, counted from 1, so only append to the list. */
const REASONS: readonly RefusalReason[] = [
  "session-expired",
  "session-limit",
  "sequence-gone",
  "too-many-keys",
  "invalid",
  "state-level",
  "compacted",
  "future-revision",
  "lease-not-found",
  "lease-exists",
  "lease-limit",
  "missing-key",
  "sequence-reused",
  "lock-held",
  "lock-lost",
  "no-claim",
  "wrong-token",
  "no-credential",
  "invalid-credential",
  "expired-credential",
  "permission-denied",
  "quota",
];

const MESSAGE_BYTES_MAX = 4096;
/** An encoded record has at most 128 bytes more than its value. */
const RECORD_BYTES_MAX = VALUE_BYTES_MAX + 128;

const RECORD: Field<KeyRecord> = {
  write: (writer, record) => writer.bytes(encodeRecord(record)),
  read: (reader) => decodeRecord(reader.bytes(RECORD_BYTES_MAX)),
};
const ENTRIES = listOf(struct<KeyEntry>({ key: KEY, record: RECORD }), (reader) => reader.count(2));
const PREVIOUS = listOf(optional(RECORD), atMost(OPERATIONS_MAX, "previous records", 1));
const OUTCOMES = listOf(
  struct<ConsulOutcome>({ failure: optional(oneOf("failure", CONSUL_FAILURES)), entries: ENTRIES }),
);
const REFUSAL = {
  reason: oneOf("refusal reason", REASONS, 1),
  message: textField(MESSAGE_BYTES_MAX),
} as Fields<RefusedResult>;
const RESULTS: Field<readonly OperationResult[]> = resultsAt(1);

const RESULT = recordCodec(
  "command result",
  variants<CommandResult>("result kind must be 1 to 6 or 8 to 11", {
    done: [1, { revision: VARINT, count: VARINT, previous: optional(RECORD) }],
    transaction: [2, { revision: VARINT, succeeded: BOOLEAN, previous: PREVIOUS }],
    "compare-and-set": [3, { revision: VARINT, succeeded: BOOLEAN, current: optional(RECORD) }],
    session: [4, { revision: VARINT, session: VARINT }],
    refused: [5, REFUSAL],
    lease: [6, { revision: VARINT, lease: U64 }],
    transact: [8, { revision: VARINT, succeeded: BOOLEAN, isComplete: BOOLEAN, results: RESULTS }],
    claim: [9, { revision: VARINT, token: VARINT, isHolder: BOOLEAN, attempt: VARINT }],
    "consul-txn": [10, { revision: VARINT, outcomes: OUTCOMES }],
    deferred: [11, { deferral: DEFERRAL }],
  }),
);

export function encodeResult(result: CommandResult): Uint8Array {
  return RESULT.encode(result);
}

/** @throws DecodeError, or its subclass NewerFormatError. Values are views into `bytes`. */
export function decodeResult(bytes: Uint8Array): CommandResult {
  return RESULT.decode(bytes);
}

/** The results of the operations of a transaction. Only reading limits their depth. */
function resultsAt(depth: number): Field<readonly OperationResult[]> {
  if (depth > TRANSACT_DEPTH_MAX) return tooDeep("results", () => RESULTS);
  const result = variants<OperationResult>("operation result must be 0 to 3", {
    get: [0, { count: VARINT, hasValues: BOOLEAN, entries: ENTRIES }],
    put: [1, { previous: ENTRIES }],
    delete: [2, { count: VARINT, previous: ENTRIES }],
    transact: [3, { succeeded: BOOLEAN, results: resultsAt(depth + 1) }],
  });
  return listOf(result, (reader) => reader.count(2));
}
