/** Finds out whether a running cluster has been written to since the revision of an export. */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import type { Client } from "@caucus/client";
import { type LaterWrites, laterWritesLost } from "@caucus/migrate";

/** So many keys and users are named, and so many revisions are searched for them. */
const NAMED_MAX = 5;
const WRITES_MAX = 1_000;

/**
 * Returns a function that looks for writes under the prefix, but not before `quietMs` have passed since this call.
 * The end of a lease or session is no write, because it ends in the copy too.
 */
export function laterWritesOf(
  client: Client,
  prefix: string,
  quietMs = 0,
): (revision: number, signal?: AbortSignal) => Promise<LaterWrites | undefined> {
  const endMs = performance.now() + quietMs;
  return async (revision, signal) => {
    await sleep(Math.max(0, endMs - performance.now()), undefined, { signal });
    let latestRevision: number | undefined;
    try {
      latestRevision = (await client.retention()).revision ?? revision;
      return await writesIn(client, prefix, revision + 1, latestRevision);
    } catch (thrown) {
      const { message: doubt, oldestRevision } = CaucusError.from(thrown);
      const unknown = { latestRevision, keys: [], users: [], doubt };
      if (oldestRevision === undefined || latestRevision === undefined) return unknown;
      // What a compaction has left may still name the writer.
      const left = writesIn(client, prefix, oldestRevision, latestRevision);
      return (await left.catch(() => undefined)) ?? unknown;
    }
  };
}

/** The same for the whole store, with its users and roles if the caller may list them. */
export async function laterChangesOf(
  client: Client,
  quietMs: number | undefined,
): Promise<(revision: number, signal: AbortSignal) => Promise<readonly string[]>> {
  const laterWrites = laterWritesOf(client, "", quietMs);
  const accessText = async (): Promise<string> =>
    JSON.stringify(await Promise.all([client.auth.listUsers(), client.auth.listRoles()]));
  // If the cluster can't answer, the download fails too, and says what to do.
  const before = await accessText().catch(() => undefined);
  return async (revision, signal) => {
    const lost = laterWritesLost(await laterWrites(revision, signal));
    const isSame = before === undefined || before === (await accessText());
    return isSame ? lost : [...lost, "the users or roles of Caucus have changed meanwhile"];
  };
}

async function writesIn(
  client: Client,
  prefix: string,
  from: number,
  until: number,
): Promise<LaterWrites | undefined> {
  if (from > until) return undefined;
  const [keys, users] = [new Set<string>(), new Set<string>()];
  let writes = 0;
  for await (const { changes, revision, user } of client.changes(prefix, { from, until })) {
    const written = changes.filter(({ type }) => type === "put" || type === "delete");
    if (written.length === 0) continue;
    // What can't be compared, as after a compaction, counts as a write.
    if (writes === 0 && (await areReleases(client, written, revision).catch(() => false))) continue;
    for (const { key } of written) if (keys.size < NAMED_MAX) keys.add(key);
    if (user !== undefined && users.size < NAMED_MAX) users.add(user);
    if (++writes === WRITES_MAX) break;
  }
  return writes === 0 ? undefined : { latestRevision: until, keys: [...keys], users: [...users] };
}

/** The end of a Consul session shows as a put of each key that it held, which changes nothing else. */
async function areReleases(
  client: Client,
  written: readonly { readonly key: string }[],
  revision: number,
): Promise<boolean> {
  for (const { key } of written) {
    const before = await client.get(key, { revision: revision - 1 });
    const after = before?.holder === undefined ? undefined : await client.get(key, { revision });
    const isSame = (["value", "encoding", "flags"] as const).every(
      (one) => before?.[one] === after?.[one],
    );
    if (after === undefined || after.holder !== undefined || !isSame) return false;
  }
  return true;
}
