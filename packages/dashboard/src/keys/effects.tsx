/** What a dialog says about a change of a key, beyond its value. */
import type { Client } from "@caucus/client";
import type { VNode } from "preact";
import { Facts } from "../parts/blocks.tsx";
import { noneIf } from "../parts/use-live.ts";
import type { Content, Version } from "./guarded-writes.ts";
import { Difference, Value } from "./value.tsx";

/** Besides the value, a version has flags and a lease. */
export function Change({
  before,
  version,
}: {
  readonly version: Content;
  readonly before: Content | undefined;
}): VNode {
  const [flags = "0", oldFlags = "0"] = [version.flags, before?.flags];
  const [lease = "none", oldLease = "none"] = [version.lease, before?.lease];
  const told = (old: string, now: string): string | undefined =>
    old === now ? undefined : before ? `${old} → ${now}` : now;
  return (
    <>
      <Facts of={{ "Consul's flags": told(oldFlags, flags), Lease: told(oldLease, lease) }} />
      {before ? (
        <Difference before={before.value} after={version.value} />
      ) : (
        <Value label="Its value" bytes={version.value} />
      )}
    </>
  );
}

/** What can be written over `current` in place of `wanted`, and all that this will do. */
export async function planOverwrite(
  client: Client,
  current: Version | undefined,
  wanted: Content,
): Promise<{ readonly content: Content; readonly effects: VNode }> {
  const canHave = async (id: string): Promise<unknown> =>
    id === current?.lease ||
    (await client.leases.show(id, { limit: 1 }).catch(noneIf("not_found", "permission_denied")));
  const lease =
    wanted.lease !== undefined && (await canHave(wanted.lease)) ? wanted.lease : undefined;
  const content = { value: wanted.value, flags: wanted.flags, lease };
  const effects = (
    <>
      {lease !== wanted.lease && (
        <p class="notice warn">
          Its lease {wanted.lease} has ended, or is another user's. The new version has none, and
          does not expire.
        </p>
      )}
      {current?.lease !== undefined && current.lease !== lease && (
        <p class="notice warn">
          The key no longer expires with the lease {current.lease}, which it has now. If it stands
          for a lock, that no longer ends with its holder.
        </p>
      )}
      {lease !== undefined && <p class="notice warn">It ends with its lease {lease}.</p>}
      {current?.holder !== undefined && (
        <p class="notice warn">A session holds the key as a lock, and keeps it.</p>
      )}
      <Change before={current} version={content} />
    </>
  );
  return { content, effects };
}

/** What the deletion of this key does to a lock. */
export function LostLock({ of }: { readonly of: Pick<Version, "holder" | "lease"> }): VNode {
  return (
    <>
      {of.holder !== undefined && (
        <p class="notice warn">A session holds it, and loses that lock.</p>
      )}
      {of.lease !== undefined && (
        <p class="notice warn">It has a lease. If it stands for a lock, its holder loses that.</p>
      )}
    </>
  );
}
