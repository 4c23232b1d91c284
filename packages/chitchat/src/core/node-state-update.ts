/**
 * Replaces the whole state of another node with one obtained outside gossip. After a reset, a
 * program can fetch a large state over HTTP instead of waiting for it datagram by datagram.
 */
import { CaucusError } from "@caucus/base";
import { DATAGRAM_BYTES_MAX, HEADER_BYTES } from "../wire/limits.ts";
import type { ChitchatId } from "./chitchat-id.ts";
import type { KeyValueUpdate } from "./delta.ts";
import { checkType, checkU64, copyId, refuse } from "./given-values.ts";
import { checkKeyValue, keyValueBytesMax } from "./key-rules.ts";
import { type HeldKeyValue, heldSince, type NodeState } from "./node-state.ts";

export interface NodeStateUpdate {
  readonly id: ChitchatId;
  /** All key-values of the node, including tombstones, in any order. */
  readonly keyValues: readonly KeyValueUpdate[];
  readonly maxVersion: bigint;
  readonly lastGcVersion: bigint;
}

/**
 * `own`: only this node changes its own state. `forgotten`: the node was dead for too long.
 * `not-newer`: gossip has already brought the same state or a newer one. `no-room`: a limit on
 * nodes or memory was reached.
 */
export type NodeStateUpdateOutcome = "applied" | "own" | "forgotten" | "not-newer" | "no-room";

export interface MergedState {
  /** All entries after the update, in ascending order of versions. */
  readonly entries: readonly HeldKeyValue[];
  /** The entries that are new. */
  readonly changes: readonly KeyValueUpdate[];
}

const U64_MAX = 2n ** 64n - 1n;

/** An update often comes from JSON, which has no bigints. Throws CaucusError `invalid_argument`. */
export function copyUpdate({
  id,
  keyValues,
  lastGcVersion,
  maxVersion,
}: NodeStateUpdate): NodeStateUpdate {
  checkType("maxVersion", maxVersion, "bigint");
  checkU64("lastGcVersion", lastGcVersion);
  if (!Array.isArray(keyValues)) refuse("keyValues", "an array", `of type ${typeof keyValues}`);
  const copies = keyValues.map(({ key, status, value, version }: KeyValueUpdate) => {
    checkType("a version", version, "bigint");
    if (!["set", "delete", "delete-after-ttl"].includes(status))
      refuse("a status", "set, delete or delete-after-ttl", JSON.stringify(status));
    return { key, value, version, status };
  });
  return { id: copyId(id), keyValues: copies, maxVersion, lastGcVersion };
}

/**
 * Merges an update into `state`: keeps the newer version of each key in the update, and drops all
 * other keys. Returns undefined if the update is not newer than `state`. Throws CaucusError
 * `invalid_argument` for key-values that could not be passed on.
 */
export function mergeUpdate(
  state: NodeState,
  update: NodeStateUpdate,
  idBytes: number,
  nowMs: number,
): MergedState | undefined {
  const { keyValues, lastGcVersion, maxVersion } = update;
  if (state.maxVersion >= maxVersion || maxVersion < state.lastGcVersion) return undefined;
  const bytesMax = keyValueBytesMax(idBytes, DATAGRAM_BYTES_MAX - HEADER_BYTES);
  const merged = new Map<string, HeldKeyValue>();
  const changes: KeyValueUpdate[] = [];
  for (const keyValue of keyValues) {
    const { key, value, version, status } = keyValue;
    checkKeyValue(key, value, { bytesMax, allowNonAsciiKeys: true });
    const held = merged.get(key) ?? state.entry(key);
    const isNews = held === undefined || held.version < version;
    if (isNews) changes.push(keyValue);
    merged.set(key, isNews ? heldSince(nowMs, { key, value, version, status }) : held);
  }
  const entries = [...merged.values()].sort((a, b) => (a.version < b.version ? -1 : 1));
  checkVersions(entries);
  // The pair (lastGcVersion, maxVersion) must never go back. Compare the versions of the entries,
  // not the max version that the update claims.
  const reached = entries.at(-1)?.version ?? 0n;
  const newMax = reached > state.maxVersion ? reached : state.maxVersion;
  const isAhead =
    lastGcVersion > state.lastGcVersion ||
    (lastGcVersion === state.lastGcVersion && newMax > state.maxVersion);
  return isAhead ? { entries, changes } : undefined;
}

/** Peers reject a whole delta if its versions do not ascend. */
function checkVersions(entries: MergedState["entries"]): void {
  let previous = 0n;
  for (const { key, version } of entries) {
    if (version <= previous || version > U64_MAX) {
      throw new CaucusError(
        "invalid_argument",
        `the version of key ${JSON.stringify(key)} must be from 1 to 2^64 - 1 and used by no other key, ` +
          `not ${version}`,
      );
    }
    previous = version;
  }
}
