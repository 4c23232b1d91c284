/** The ids of checks, each of which has one holder on its node. */
import { encodeUtf8, type Steps } from "@caucus/base";
import { registryKey } from "../../model/key-layout.ts";
import type { Check, RegistryNode } from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import { HOLDERS_RECORD, INSTANCE_RECORD } from "../../wire/registry-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { instanceRowsOf, readRegistryNode } from "./registry-records.ts";
import { quoted } from "./validate-registry.ts";

/** A node gets an index of its instances' checks once searching them takes more than one scan. */
const INDEXED_INSTANCES_MIN = 32;

/** The row of a check counts the instances that have it. That without a check says that the node has rows. */
export function checkIndexKey(node: string, check?: string): Uint8Array {
  return registryKey("check", check === undefined ? node : `${node}/${check}`);
}

export function isIndexed(state: PendingState, node: string): boolean {
  return state.get(checkIndexKey(node)) !== undefined;
}

/** Builds the index of a node if it is due, so that the rise of the level rewrites nothing. */
export function* indexChecks(
  state: PendingState,
  { level }: StateCounters,
  { instances, name }: RegistryNode,
): Steps<void> {
  if (level < STATE_LEVEL.checkIndex || instances < INDEXED_INSTANCES_MIN) return;
  if (isIndexed(state, name)) return;
  state.put(checkIndexKey(name), HOLDERS_RECORD.encode(0));
  for (const { key, value } of instanceRowsOf(state, name)) {
    moveCheckIds(state, name, [], INSTANCE_RECORD.decode(value).checks);
    yield 8 * heldBytes(key, value);
  }
}

/** Follows a change of one instance on a node that has an index. */
export function moveCheckIds(
  state: PendingState,
  node: string,
  before: readonly Check[],
  after: readonly Check[],
): void {
  const count = (checks: readonly Check[], others: readonly Check[], added: number): void => {
    for (const { id } of checks) {
      if (others.some((other) => other.id === id)) continue;
      const key = checkIndexKey(node, id);
      const stored = state.get(key);
      const holders = (stored === undefined ? 0 : HOLDERS_RECORD.decode(stored)) + added;
      if (holders > 0) state.put(key, HOLDERS_RECORD.encode(holders));
      else state.delete(key);
    }
  };
  count(before, after, -1);
  count(after, before, 1);
}

/**
 * V18: why a node, or an instance on it, can't have these checks instead of those `before`. Only new ids count, so that
 * two holders from an earlier level can both still be changed.
 */
export function* takenIdProblem(
  state: PendingState,
  { level }: StateCounters,
  node: string,
  before: readonly Check[],
  checks: readonly Check[],
): Steps<string | undefined> {
  const ids = checks.map(({ id }) => id).filter((id) => !before.some((old) => old.id === id));
  if (level < STATE_LEVEL.uniqueCheckIds || ids.length === 0) return undefined;
  const texts = ids.map(encodeUtf8);
  const isWanted = ({ id }: Check): boolean => ids.includes(id);
  let taken = readRegistryNode(state, node)?.checks.find(isWanted);
  const hasIndex = isIndexed(state, node);
  if (hasIndex)
    taken ??= checks.find((check) => isWanted(check) && state.get(checkIndexKey(node, check.id)));
  for (const { key, value } of hasIndex ? [] : instanceRowsOf(state, node)) {
    if (taken !== undefined) break;
    // Most records don't even have the bytes of an id, and need no decoding.
    if (texts.some((text) => contains(value, text))) {
      taken = INSTANCE_RECORD.decode(value).checks.find(isWanted);
    }
    yield ids.length * heldBytes(key, value);
  }
  return taken && `the id of a check must be unique on its node, but ${quoted(taken.id)} is taken`;
}

function contains(bytes: Uint8Array, part: Uint8Array): boolean {
  const first = part[0] as number;
  for (let at = bytes.indexOf(first); at >= 0; at = bytes.indexOf(first, at + 1)) {
    let same = 1;
    while (same < part.length && bytes[at + same] === part[same]) same++;
    if (same === part.length) return true;
  }
  return false;
}
