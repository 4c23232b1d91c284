/** Reads who holds a lock or waits for it, and since when. Keys of the locks below it don't count. */
import type { Client, ListEntry } from "@caucus/client";
import { noneIf } from "../parts/use-live.ts";
import { hexOf } from "./lease-ids.ts";

const KEYS_MAX = 1_000;
/** Each version takes a request. */
const VERSIONS_MAX = 10;

/** `consul lock` acquires this key below the name. With `-n`, it lists there who has a slot. */
export const CONSUL_LOCK = "/.lock";

export interface Claim {
  /** A place in the queue of leases, a key that a session has acquired, or a contender of a semaphore. */
  readonly kind: "lease" | "key" | "contender";
  readonly key: string;
  readonly holds: boolean;
  /** The id of a lease, or of a session. */
  readonly owner: string;
  readonly value: string;
  /** For a lease, this is its token. For a session, it is the latest write of the key. */
  readonly revision: number;
}

function slotsIn(value = ""): readonly string[] {
  try {
    const { Holders } = JSON.parse(value);
    return Array.isArray(Holders) ? Holders : Object.keys(Holders);
  } catch {
    return [];
  }
}

/** A claim is a key of a lease, named after the lock and that lease. */
function queueIn(entries: readonly ListEntry[], name: string): readonly Claim[] {
  return entries
    .flatMap(({ createRevision: revision, key, lease, value }): Claim | [] =>
      lease && key === `${name}/${hexOf(lease)}`
        ? { kind: "lease", key, holds: false, owner: lease, value, revision }
        : [],
    )
    .sort((a, b) => a.revision - b.revision);
}

export interface LockReading {
  /** Holders first. */
  readonly claims: readonly Claim[];
  readonly isCut: boolean;
  /** Whether a session that holds the lock would have been seen. */
  readonly isKnown: boolean;
  readonly revision: number;
}

/** `mayReadName` is about the key that has the name itself, which only Consul's clients use. */
export async function readLock(
  client: Client,
  name: string,
  mayReadName: boolean,
  signal: AbortSignal,
): Promise<LockReading> {
  const { holder, revision, waiters } = await client.showLock(name, { signal });
  const [{ entries, more }, own] = await Promise.all([
    client.list(`${name}/`, { limit: KEYS_MAX, revision, signal }),
    mayReadName ? client.get(name, { revision, signal }) : undefined,
  ]);
  const waiting = queueIn(entries, name).filter(({ key }) => key !== holder?.key);
  const queue: readonly Claim[] = holder
    ? [{ ...holder, kind: "lease", holds: true, owner: holder.lease, revision: holder.token }]
    : [];
  const slots = slotsIn(entries.find(({ key }) => key === name + CONSUL_LOCK)?.value);
  const ofSessions = [...(own ? [{ ...own, key: name }] : []), ...entries]
    .flatMap(({ holder: owner, key, modRevision: revision, value }): Claim | [] => {
      if (!owner) return [];
      if (key === `${name}/${owner}`)
        return { kind: "contender", key, holds: slots.includes(owner), owner, value, revision };
      const isOwn = key === name || key === name + CONSUL_LOCK;
      return isOwn ? { kind: "key", key, holds: true, owner, value, revision } : [];
    })
    .sort((a, b) => a.revision - b.revision);
  const claims = [...queue, ...waiting, ...ofSessions];
  return {
    claims: claims.sort((a, b) => Number(b.holds) - Number(a.holds)),
    isCut: waiters > waiting.length || (more && (slots.length > 0 || claims.length === 0)),
    isKnown: mayReadName && !more,
    revision,
  };
}

interface Beginning {
  readonly revision: number;
  /** False if it may have begun earlier. */
  readonly isExact: boolean;
}

/** Nothing is written when a lease gets the lock, so this looks for when the last claim before it left. */
async function takeoverOf(
  client: Client,
  name: string,
  { key, revision: token }: Claim,
  latest: number,
  signal: AbortSignal,
): Promise<Beginning | undefined> {
  let [low, high] = [token, latest];
  // Most holders have not waited, so the search starts at their token.
  for (let revision = low; low < high; revision = Math.floor((low + high) / 2)) {
    const options = { keysOnly: true, limit: KEYS_MAX, revision, signal };
    const { entries, more } = await client.list(`${name}/`, options);
    if (more) return undefined;
    if (queueIn(entries, name)[0]?.key === key) high = revision;
    else low = revision + 1;
  }
  return { revision: low, isExact: true };
}

/** Goes back through the versions of the key that says who holds, as long as they name this session. */
async function acquisitionOf(
  client: Client,
  key: string,
  { kind, owner }: Claim,
  latest: number,
  signal: AbortSignal,
): Promise<Beginning> {
  let revision = latest + 1;
  for (let count = 0; count < VERSIONS_MAX; count++) {
    const before = await client.get(key, { revision: revision - 1, signal });
    const holders = kind === "key" ? [before?.holder] : slotsIn(before?.value);
    if (before === undefined || !holders.includes(owner)) return { revision, isExact: true };
    revision = before.modRevision;
  }
  return { revision, isExact: false };
}

export interface ClaimOrigin {
  readonly user: string | undefined;
  readonly timeMs: number | undefined;
  readonly isExact: boolean;
}

/** Since when a claim holds or waits, as of the revision `latest`, and who made it. Compacted history tells neither. */
export async function readOrigin(
  client: Client,
  name: string,
  claim: Claim,
  latest: number,
  signal: AbortSignal,
): Promise<ClaimOrigin> {
  const unknown = noneIf("compacted", "permission_denied");
  const changeAt = async (keys: Parameters<Client["changes"]>[0], from: number) => {
    try {
      for await (const change of client.changes(keys, { from, until: from, signal })) return change;
    } catch (thrown) {
      unknown(thrown);
    }
    return undefined;
  };
  const { holds, key, kind, revision } = claim;
  const made = await changeAt({ key }, revision);
  if (!holds) return { user: made?.user, timeMs: made?.timeMs, isExact: true };
  const telling = kind === "key" ? key : name + CONSUL_LOCK;
  const began = await (kind === "lease"
    ? takeoverOf(client, name, claim, latest, signal)
    : acquisitionOf(client, telling, claim, latest, signal)
  ).catch(unknown);
  const change =
    began && (await changeAt(kind === "lease" ? `${name}/` : { key: telling }, began.revision));
  return { user: made?.user, timeMs: change?.timeMs, isExact: began?.isExact === true };
}
