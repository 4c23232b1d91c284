/** The bytes of the registry's records, and of the parts of its commands (see docs/wire/kv.md). */

import { ByteReader, DecodeError } from "@caucus/base";
import type { CheckReport, Subject } from "../model/registry-command.ts";
import {
  CHECK_STATUSES,
  CHECK_TYPES,
  type Check,
  type CheckDefinition,
  type CheckResult,
  EVENT_TYPES,
  type Instance,
  NODE_STATES,
  type NodeDefinition,
  type Pairs,
  type Registration,
  type RegistryEvent,
  type RegistryHead,
  type RegistryNode,
  type Removal,
  type ServiceName,
  type TaggedAddress,
} from "../model/registry-record.ts";
import {
  atMost,
  BOOLEAN,
  type Field,
  type Fields,
  listOf,
  oneOf,
  optional,
  type RecordCodec,
  recordCodec,
  struct,
  textField,
  VARINT,
  versionedCodec,
} from "./field-codec.ts";

export const TEXT: Field<string> = textField();

/** No valid definition has a longer list. */
export const LIST_ITEMS_MAX = 16_384;

function shortList<Item>(item: Field<Item>): Field<readonly Item[]> {
  return listOf(item, atMost(LIST_ITEMS_MAX, "items", 1));
}

export const PAIRS: Field<Pairs> = shortList<Pairs[number]>({
  write(writer, [name, value]) {
    writer.string(name);
    writer.string(value);
  },
  read: (reader) => [reader.string(), reader.string()],
});

type Stored<Whole> = Omit<Whole, "followsRedirects" | "sinceMs">;

const DEFINITION: Fields<Stored<CheckDefinition>> = {
  id: TEXT,
  name: TEXT,
  notes: TEXT,
  type: oneOf("type", CHECK_TYPES),
  target: TEXT,
  intervalMs: VARINT,
  timeoutMs: VARINT,
  method: TEXT,
  headers: PAIRS,
  body: TEXT,
  usesTls: BOOLEAN,
  skipsVerification: BOOLEAN,
  serverName: TEXT,
  successesToPass: VARINT,
  failuresToWarn: VARINT,
  failuresToFail: VARINT,
  removeAfterMs: VARINT,
};
const RESULT: Fields<CheckResult> = { status: oneOf("status", CHECK_STATUSES), output: TEXT };

/**
 * An HTTP check has its TLS in the URL, so that byte says whether it follows redirects.
 */
function withRedirects<Whole extends CheckDefinition>(stored: Field<Stored<Whole>>): Field<Whole> {
  return {
    write(writer, check) {
      const usesTls = check.type === "http" ? check.followsRedirects === true : check.usesTls;
      stored.write(writer, usesTls === check.usesTls ? check : { ...check, usesTls });
    },
    read(reader) {
      const check = stored.read(reader) as Whole;
      if (check.type !== "http" || !check.usesTls) return check;
      return { ...check, usesTls: false, followsRedirects: true };
    },
  };
}

export const CHECK_DEFINITION: Field<CheckDefinition> = withRedirects(struct(DEFINITION));
export const CHECK: Field<Check> = withRedirects<Check>(
  struct<Stored<Check>>({ ...DEFINITION, ...RESULT }),
);
export const CHECKS: Field<readonly Check[]> = shortList(CHECK);

const OF_REGISTRATION: Fields<Registration> = {
  id: TEXT,
  service: TEXT,
  address: TEXT,
  port: VARINT,
  tags: shortList(TEXT),
  meta: PAIRS,
  taggedAddresses: shortList(struct<TaggedAddress>({ tag: TEXT, address: TEXT, port: VARINT })),
  passingWeight: VARINT,
  warningWeight: VARINT,
  allowsTagOverride: BOOLEAN,
  isDeclared: BOOLEAN,
  checks: CHECKS,
};
export const REGISTRATION: Field<Registration> = struct(OF_REGISTRATION);

const OF_NODE: Fields<NodeDefinition> = {
  name: TEXT,
  address: TEXT,
  meta: PAIRS,
  gossipName: TEXT,
  session: TEXT,
  owner: TEXT,
};
export const NODE_DEFINITION: Field<NodeDefinition> = struct(OF_NODE);

export const SUBJECT: Fields<Subject> = { node: TEXT, id: TEXT, service: TEXT };

export const REPORTS: Field<readonly CheckReport[]> = shortList(
  struct<CheckReport>({
    id: TEXT,
    ifIndex: VARINT,
    results: shortList(struct<CheckReport["results"][number]>({ id: TEXT, ...RESULT })),
    removal: optional(TEXT),
  }),
);

type Checked = Pick<Instance, "checks">;

const DATED_FORMAT = 2;
const DATES = shortList(VARINT);

/** The dates of the checks come first, so that {@link withoutDates} need not decode the rest. */
function afterDates<Whole extends Checked>(rest: Field<Whole>): Field<Whole> {
  return {
    write(writer, whole) {
      DATES.write(
        writer,
        whole.checks.map(({ sinceMs }) => sinceMs ?? 0),
      );
      rest.write(writer, whole);
    },
    read(reader) {
      const [dates, whole] = [DATES.read(reader), rest.read(reader)];
      if (dates.length !== whole.checks.length)
        throw new DecodeError(`${whole.checks.length} checks have ${dates.length} dates`);
      // Copies made by a spread would take more memory, in every node's copy of the registry.
      for (const [at, check] of whole.checks.entries())
        if (dates[at] !== 0) (check as { sinceMs?: number | undefined }).sinceMs = dates[at];
      return whole;
    },
  };
}

/** A record has format 1 unless one of its checks has a date. */
function checkedRecord<Whole extends Checked>(
  name: string,
  field: Field<Whole>,
): RecordCodec<Whole> {
  const { decode, encode } = versionedCodec(name, DATED_FORMAT, (format) =>
    format === DATED_FORMAT ? afterDates(field) : field,
  );
  return {
    encode: (whole) =>
      encode(whole, whole.checks.some(({ sinceMs }) => sinceMs) ? DATED_FORMAT : 1),
    decode,
  };
}

/** A record of the feed in format 1, which is all that a build without state level 16 reads. */
export function withoutDates(record: Uint8Array): Uint8Array {
  const reader = new ByteReader(record);
  if (reader.u8() !== DATED_FORMAT) return record;
  DATES.read(reader);
  const undated = new Uint8Array(1 + reader.remaining);
  undated[0] = 1;
  undated.set(reader.raw(reader.remaining), 1);
  return undated;
}

export const INSTANCE_RECORD: RecordCodec<Instance> = checkedRecord(
  'state record "instance"',
  struct<Instance>({
    ...OF_REGISTRATION,
    node: TEXT,
    maintenance: optional(TEXT),
    createIndex: VARINT,
    modifyIndex: VARINT,
  }),
);

const REGISTRY_NODE = struct<RegistryNode>({
  ...OF_NODE,
  state: oneOf("state", NODE_STATES),
  downAtMs: VARINT,
  silentMs: VARINT,
  checks: CHECKS,
  maintenance: optional(TEXT),
  instances: VARINT,
  createIndex: VARINT,
  modifyIndex: VARINT,
  version: VARINT,
});
export const REGISTRY_NODE_RECORD: RecordCodec<RegistryNode> = checkedRecord(
  'state record "node of the registry"',
  REGISTRY_NODE,
);

export const REMOVAL_RECORD: RecordCodec<Removal> = recordCodec(
  'state record "removal"',
  struct<Removal>({ node: afterDates(REGISTRY_NODE), atMs: VARINT, bytes: VARINT }),
);
export const REMOVAL_ORDER_RECORD: RecordCodec<string> = recordCodec(
  'state record "order of removals"',
  TEXT,
);
export const REMOVAL_BYTES_RECORD: RecordCodec<number> = recordCodec(
  'state record "bytes of removals"',
  VARINT,
);

export const NAME_RECORD: RecordCodec<ServiceName> = recordCodec(
  'state record "service name"',
  struct<ServiceName>({ name: TEXT, instances: VARINT, removalIndex: VARINT }),
);

export const HEAD: Field<RegistryHead> = struct<RegistryHead>({
  index: VARINT,
  baseIndex: VARINT,
  floorIndex: VARINT,
  servicesIndex: VARINT,
  nodesIndex: VARINT,
  healthIndex: VARINT,
  nodes: VARINT,
  instances: VARINT,
});
export const HOLDERS_RECORD: RecordCodec<number> = recordCodec('state record "check"', VARINT);
export const HEAD_RECORD: RecordCodec<RegistryHead> = recordCodec('state record "registry"', HEAD);

export const EVENT_RECORD: RecordCodec<RegistryEvent> = recordCodec(
  'state record "event of the registry"',
  struct<RegistryEvent>({
    index: VARINT,
    atMs: VARINT,
    type: oneOf("type", EVENT_TYPES),
    ...SUBJECT,
    reason: TEXT,
  }),
);
