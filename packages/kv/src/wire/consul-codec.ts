/** Encodes and decodes Consul's sessions and transactions (see docs/wire/kv.md). */
import {
  CONSUL_LIMITS,
  CONSUL_VERBS,
  type ConsulHead,
  type ConsulOperation,
  type ConsulSession,
} from "../model/consul-command.ts";
import type { ConsulFields } from "../model/record.ts";
import {
  atMost,
  bytesField,
  type Field,
  KEY,
  listOf,
  oneOf,
  type RecordCodec,
  recordCodec,
  struct,
  textField,
  U64,
  VALUE,
  VARINT,
} from "./field-codec.ts";

export const CONSUL_TEXT: Field<string> = textField(CONSUL_LIMITS.textBytes);
const CHECK_IDS = listOf(CONSUL_TEXT, atMost(CONSUL_LIMITS.checks, "checks", 1));

export const CONSUL_FIELDS: Field<ConsulFields> = struct<ConsulFields>({
  flags: U64,
  holder: CONSUL_TEXT,
  lockIndex: VARINT,
});

export const CONSUL_SESSION: Field<ConsulSession> = struct<ConsulSession>({
  id: CONSUL_TEXT,
  name: CONSUL_TEXT,
  node: CONSUL_TEXT,
  nodeChecks: CHECK_IDS,
  serviceChecks: CHECK_IDS,
  behavior: oneOf("behavior", ["release", "delete"] as const),
  lockDelayNs: U64,
  ttl: CONSUL_TEXT,
});

export const CONSUL_OPERATIONS: Field<readonly ConsulOperation[]> = listOf(
  struct<ConsulOperation>({
    verb: oneOf("verb", CONSUL_VERBS),
    key: KEY,
    value: VALUE,
    flags: U64,
    index: VARINT,
    session: CONSUL_TEXT,
  }),
  atMost(CONSUL_LIMITS.operations, "operations", 13),
);

export const CONSUL_RECORD: RecordCodec<ConsulHead> = recordCodec(
  'state record "consul"',
  struct<ConsulHead>({
    index: VARINT,
    sessions: VARINT,
    heldKeys: VARINT,
    heldKeyBytes: VARINT,
    delays: VARINT,
    sweptKey: bytesField(),
  }),
);

export const LOCK_DELAY_RECORD: RecordCodec<number> = recordCodec("lock delay", VARINT);
