/** The bytes of the registry's records, and of the parts of its commands (see docs/wire/kv.md). */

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

type Stored<Whole> = Omit<Whole, "followsRedirects">;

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

export const INSTANCE_RECORD: RecordCodec<Instance> = recordCodec(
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
export const REGISTRY_NODE_RECORD: RecordCodec<RegistryNode> = recordCodec(
  'state record "node of the registry"',
  REGISTRY_NODE,
);

export const REMOVAL_RECORD: RecordCodec<Removal> = recordCodec(
  'state record "removal"',
  struct<Removal>({ node: REGISTRY_NODE, atMs: VARINT, bytes: VARINT }),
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
