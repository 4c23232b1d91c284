/** Reads the records of the registry. Every function throws DecodeError for a damaged one. */
import { ByteWriter, DecodeError, latin1, utf8At } from "@caucus/base";
import { parseRegistryKey, registryKey } from "../../model/key-layout.ts";
import { compareBytes, keyAfter, prefixEnd } from "../../model/key-range.ts";
import {
  EMPTY_REGISTRY,
  type Instance,
  REGISTRY_LIMITS,
  type RegistryEvent,
  type RegistryHead,
  type RegistryNode,
  type ServiceName,
  spellingOf,
} from "../../model/registry-record.ts";
import type { ChangeSet, PointReader } from "../../model/state-store.ts";
import type { Field } from "../../wire/field-codec.ts";
import {
  EVENT_RECORD,
  HEAD_RECORD,
  HOLDERS_RECORD,
  INSTANCE_RECORD,
  NAME_RECORD,
  REGISTRY_NODE_RECORD,
  REMOVAL_BYTES_RECORD,
  REMOVAL_ORDER_RECORD,
  REMOVAL_RECORD,
} from "../../wire/registry-codec.ts";
import type { PendingState } from "../pending-state.ts";

const SCANNED_MAX = 32;

export const HEAD_KEY: Uint8Array = registryKey("head", "");
const HEAD_TEXT: string = latin1(HEAD_KEY);

export function changesRegistry(changes: ChangeSet): boolean {
  return changes.get(HEAD_KEY, HEAD_TEXT) !== undefined;
}

/** The name of a node has no slash. */
export function instanceKey(node: string, id: string): Uint8Array {
  return registryKey("instance", `${node}/${id}`);
}

/** Events are a ring: each takes the place of the oldest. */
export function eventKey(index: number): Uint8Array {
  return registryKey("event", String(index % REGISTRY_LIMITS.events));
}

export function readRegistryHead(reader: PointReader): RegistryHead {
  const bytes = reader.get(HEAD_KEY);
  return bytes === undefined ? EMPTY_REGISTRY : HEAD_RECORD.decode(bytes);
}

export function readRegistryNode(reader: PointReader, name: string): RegistryNode | undefined {
  const bytes = reader.get(registryKey("node", name));
  return bytes && REGISTRY_NODE_RECORD.decode(bytes);
}

export function readInstance(reader: PointReader, node: string, id: string): Instance | undefined {
  const bytes = reader.get(instanceKey(node, id));
  return bytes && INSTANCE_RECORD.decode(bytes);
}

/** The encoded instances of a node. They are read a few at a time, and may be deleted meanwhile. */
export function* instanceRowsOf(
  state: PendingState,
  node: string,
  table: "instance" | "removedInstance" = "instance",
): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  const first = registryKey(table, `${node}/`);
  const to = prefixEnd(first);
  for (let from: Uint8Array | undefined = first; from !== undefined; ) {
    const rows = state.scan({ from, to, limit: SCANNED_MAX });
    yield* rows;
    const last = rows[SCANNED_MAX - 1];
    from = last && keyAfter(last.key);
  }
}

export function readServiceName(reader: PointReader, name: string): ServiceName | undefined {
  const bytes = reader.get(registryKey("name", name));
  return bytes && NAME_RECORD.decode(bytes);
}

/**
 * The event in the place of this index, which must be one of the latest. From before a restore, that is
 * an event with a lower index.
 */
export function readRegistryEvent(reader: PointReader, index: number): RegistryEvent | undefined {
  const bytes = reader.get(eventKey(index));
  return bytes && EVENT_RECORD.decode(bytes);
}

/** A record as a copy takes it. Undefined stands for one that does not exist. */
export type RegistryRow =
  | { readonly kind: "node"; readonly name: string; readonly record: RegistryNode | undefined }
  | { readonly kind: "name"; readonly name: string; readonly record: ServiceName | undefined }
  | {
      readonly kind: "instance";
      readonly node: string;
      readonly id: string;
      readonly record: Instance | undefined;
    };

export function decodeRegistryRow(key: Uint8Array, value: Uint8Array | undefined): RegistryRow {
  const { table, rest } = parseRegistryKey(key);
  const name = utf8At(rest, 0, rest.length);
  if (table === "node") {
    return { kind: table, name, record: value && REGISTRY_NODE_RECORD.decode(value) };
  }
  if (table === "name") return { kind: table, name, record: value && NAME_RECORD.decode(value) };
  if (table !== "instance") throw new DecodeError(`a copy of the registry holds no ${table}`);
  const slash = name.indexOf("/");
  const record = value && INSTANCE_RECORD.decode(value);
  return { kind: table, node: name.slice(0, slash), id: name.slice(slash + 1), record };
}

export function checkRegistryRecord(value: Uint8Array, key: Uint8Array): unknown {
  const { table } = parseRegistryKey(key);
  if (table === "check") return HOLDERS_RECORD.decode(value);
  if (table === "removal") return REMOVAL_RECORD.decode(value);
  if (table === "removedInstance") return INSTANCE_RECORD.decode(value);
  if (table === "removalOrder") return REMOVAL_ORDER_RECORD.decode(value);
  if (table === "removalBytes") return REMOVAL_BYTES_RECORD.decode(value);
  if (table === "head") return HEAD_RECORD.decode(value);
  return table === "event" ? EVENT_RECORD.decode(value) : decodeRegistryRow(key, value);
}

export function bytesOf<T>(field: Field<T>, value: T): Uint8Array {
  const writer = new ByteWriter(256);
  field.write(writer, value);
  return writer.finish();
}

/** Whether two values agree in all that the field covers. */
export function isSame<T>(field: Field<T>, one: T, other: T): boolean {
  return compareBytes(bytesOf(field, one), bytesOf(field, other)) === 0;
}

export function spelledNode(reader: PointReader, name: string): string {
  const node = readRegistryNode(reader, name);
  return node === undefined ? name : spellingOf(node);
}
