/**
 * K200 to K202: what the removal of a node took, kept for that node's return. A record exists only while
 * no node has its name. No copy of the registry holds these rows.
 */
import type { Steps } from "@caucus/base";
import { registryKey, registryKeyIn } from "../../model/key-layout.ts";
import { prefixEnd } from "../../model/key-range.ts";
import type { NodeDefinition, RegistryNode, Removal } from "../../model/registry-record.ts";
import { heldBytes, type PointReader, type StateReader } from "../../model/state-store.ts";
import {
  REMOVAL_BYTES_RECORD,
  REMOVAL_ORDER_RECORD,
  REMOVAL_RECORD,
} from "../../wire/registry-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { instanceRowsOf } from "./registry-records.ts";

export const REMOVAL_LIMITS = {
  /** 72 hours. */
  keptMs: 259_200_000,
  /** Of one record. One entry copies it, also into the reserve of a full disk. */
  bytes: 4_194_304,
  totalBytes: 67_108_864,
  /** What a row counts beside its value, so that the limits bound the number of rows too. */
  rowBytes: 256,
} as const;

const BYTES_KEY: Uint8Array = registryKey("removalBytes", "");
const ORDER_START: Uint8Array = registryKey("removalOrder", "");

/** The date is padded, so that these keys sort by it. */
function orderKey({ atMs, node }: Removal): Uint8Array {
  return registryKey("removalOrder", `${String(atMs).padStart(16, "0")}/${node.name}`);
}

export function readRemoval(reader: PointReader, name: string): Removal | undefined {
  const bytes = reader.get(registryKey("removal", name));
  return bytes && REMOVAL_RECORD.decode(bytes);
}

export function readOldestRemoval(reader: StateReader): Removal | undefined {
  if (readTotalBytes(reader) === 0) return undefined;
  const [row] = reader.scan({ from: ORDER_START, to: prefixEnd(ORDER_START), limit: 1 });
  return row && readRemoval(reader, REMOVAL_ORDER_RECORD.decode(row.value));
}

export function isExpiredRemoval({ atMs }: Removal, dateMs: number): boolean {
  return dateMs - atMs >= REMOVAL_LIMITS.keptMs;
}

/**
 * K201: whether the process of this claim gets back what was removed. A later process does only if the
 * node was up: whoever removes a node that has stopped or died wants its instances gone.
 */
export function isOwnRemoval({ node }: Removal, claimed: NodeDefinition): boolean {
  if (node.owner !== claimed.owner || node.address !== claimed.address) return false;
  return node.session === claimed.session || node.state === "up";
}

/** Call this before the node and its instances are removed. The oldest records make room. */
export function* recordRemoval(state: PendingState, node: RegistryNode, atMs: number): Steps<void> {
  const { rowBytes, totalBytes } = REMOVAL_LIMITS;
  let bytes = 2 * rowBytes + REMOVAL_RECORD.encode({ node, atMs, bytes: 0 }).length;
  for (const { key, value } of instanceRowsOf(state, node.name)) {
    bytes += rowBytes + value.length;
    if (bytes > REMOVAL_LIMITS.bytes) return;
    yield heldBytes(key, value);
  }
  while (readTotalBytes(state) + bytes > totalBytes)
    yield* forgetRemoval(state, readOldestRemoval(state) as Removal);
  for (const { key, value } of instanceRowsOf(state, node.name)) {
    state.put(registryKeyIn("removedInstance", key), value);
    yield heldBytes(key, value);
  }
  const removal = { node, atMs, bytes };
  state.put(registryKey("removal", node.name), REMOVAL_RECORD.encode(removal));
  state.put(orderKey(removal), REMOVAL_ORDER_RECORD.encode(node.name));
  addTotalBytes(state, bytes);
}

export function* forgetRemoval(state: PendingState, removal: Removal): Steps<void> {
  const { name } = removal.node;
  for (const { key, value } of instanceRowsOf(state, name, "removedInstance")) {
    state.delete(key);
    yield heldBytes(key, value);
  }
  state.delete(registryKey("removal", name));
  state.delete(orderKey(removal));
  addTotalBytes(state, -removal.bytes);
  yield 8 * REMOVAL_LIMITS.rowBytes;
}

function readTotalBytes(reader: PointReader): number {
  const bytes = reader.get(BYTES_KEY);
  return bytes === undefined ? 0 : REMOVAL_BYTES_RECORD.decode(bytes);
}

function addTotalBytes(state: PendingState, added: number): void {
  const total = readTotalBytes(state) + added;
  if (total === 0) state.delete(BYTES_KEY);
  else state.put(BYTES_KEY, REMOVAL_BYTES_RECORD.encode(total));
}
