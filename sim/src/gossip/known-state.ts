import type { ReadonlyNodeState, VersionedValue } from "@caucus/chitchat";

/** A copy of what one node knew about another, or about itself, at one moment. */
export interface KnownState {
  readonly heartbeat: bigint;
  readonly maxVersion: bigint;
  readonly lastGcVersion: bigint;
  /** Tombstones included. */
  readonly entries: ReadonlyMap<string, VersionedValue>;
}

/**
 * Returns a copy of `state`, or `previous` if nothing has changed. With `deep`, the entries are
 * compared even if no version has changed.
 */
export function viewOf(
  state: ReadonlyNodeState,
  previous: KnownState | undefined,
  deep: boolean,
): KnownState {
  const { heartbeat, maxVersion, lastGcVersion } = state;
  const isAlike =
    previous !== undefined &&
    previous.maxVersion === maxVersion &&
    previous.lastGcVersion === lastGcVersion;
  if (isAlike && (!deep || hasSameEntries(state, previous))) {
    if (previous.heartbeat === heartbeat) return previous;
    return { heartbeat, maxVersion, lastGcVersion, entries: previous.entries };
  }
  return { heartbeat, maxVersion, lastGcVersion, entries: new Map(state.entries()) };
}

function hasSameEntries(state: ReadonlyNodeState, { entries }: KnownState): boolean {
  let count = 0;
  for (const [key, entry] of state.entries()) {
    if (entries.get(key) !== entry) return false;
    count++;
  }
  return count === entries.size;
}

export function isAhead(copy: KnownState | undefined, original: KnownState | undefined): boolean {
  if (copy === undefined || original === undefined) return false;
  return copy.heartbeat > original.heartbeat || copy.maxVersion > original.maxVersion;
}

/** The visible value of `key`. */
export function visible(view: KnownState | undefined, key: string): string | undefined {
  const entry = view?.entries.get(key);
  return entry === undefined || entry.status === "delete" ? undefined : entry.value;
}

/** Whether `key` has expired on one side only: each node expires keys by its own clock. */
function isFading(one: KnownState, other: KnownState, key: string): boolean {
  const [left, right] = [one.entries.get(key), other.entries.get(key)];
  return left === undefined
    ? right?.status === "delete-after-ttl"
    : right === undefined && left.status === "delete-after-ttl";
}

/** Why the visible keys or the max versions differ; undefined if they are equal. */
export function difference(one: KnownState, other: KnownState): string | undefined {
  for (const key of new Set([...one.entries.keys(), ...other.entries.keys()])) {
    const [left, right] = [visible(one, key), visible(other, key)];
    if (left === right || isFading(one, other, key)) continue;
    return `key ${key} is ${String(left).slice(0, 20)} here and ${String(right).slice(0, 20)} there`;
  }
  if (one.maxVersion === other.maxVersion) return undefined;
  return `max version is ${one.maxVersion} here and ${other.maxVersion} there`;
}
