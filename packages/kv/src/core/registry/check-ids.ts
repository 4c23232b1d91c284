import { encodeUtf8, type Steps } from "@caucus/base";
import type { Check } from "../../model/registry/records.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import { INSTANCE_RECORD } from "../../wire/registry-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { instanceRowsOf, readRegistryNode } from "./registry-records.ts";
import { quoted } from "./validate-registry.ts";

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
  for (const { key, value } of instanceRowsOf(state, node)) {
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
