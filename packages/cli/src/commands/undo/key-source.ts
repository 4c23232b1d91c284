/** The keys of a prefix and their past, in a cluster or in a backup. */
import { CaucusError } from "@caucus/base";
import type { Client, ListEntry, RevisionChanges } from "@caucus/client";

const PAGE_KEYS = 1_000;

export type Pages = AsyncIterable<readonly ListEntry[]>;

/** With `isExact`, the prefix is a whole key. */
export type Selection = { readonly prefix: string; readonly isExact?: boolean };

export interface KeySource extends Pick<Client, "revisionAt"> {
  /** What a backup says about itself. */
  readonly backup?: { readonly cluster: string; readonly digest: string };
  latest(selection: Selection): Promise<number>;
  /** In byte order. */
  pages(selection: Selection, revision: number): Pages;
  changes(
    selection: Selection,
    from: number | undefined,
    until: number | undefined,
  ): AsyncIterable<RevisionChanges>;
  /** Whether the keys of this session of Consul are known to outlast it. Undefined if the client may not see it. */
  releasesKeys(holder: string): Promise<boolean | undefined>;
}

export function clusterSource(client: Client): KeySource {
  return {
    revisionAt: client.revisionAt,
    // A token may have the permission for one key, but not for the prefix of that name.
    latest: async ({ isExact, prefix }) =>
      (await (isExact ? client.retention() : client.list(prefix, { limit: 1 }))).revision,
    async *pages({ isExact, prefix }, revision) {
      if (isExact) {
        const found = await client.get(prefix, { revision });
        if (found === undefined) return;
        const { flags, holder, lease } = found;
        yield [{ ...found, key: prefix, keyEncoding: "utf-8", flags, holder, lease }];
        return;
      }
      let last: ListEntry | undefined;
      do {
        const from = { after: last?.key, afterEncoding: last?.keyEncoding };
        const page = await client.list(prefix, { ...from, revision, limit: PAGE_KEYS });
        yield page.entries;
        last = page.more ? page.entries.at(-1) : undefined;
      } while (last !== undefined);
    },
    changes: ({ isExact, prefix }, from, until) =>
      client.changes(isExact ? { key: prefix } : prefix, { from, until }),
    releasesKeys: (holder) =>
      client.leases
        .show(String(BigInt(`0x${holder.replaceAll("-", "").slice(0, 16)}`)), { limit: 1 })
        .then(
          ({ consulSession }) => consulSession?.behavior === "release",
          (thrown: unknown) => {
            const { code } = CaucusError.from(thrown);
            if (code === "permission_denied") return undefined;
            return code === "not_found" ? false : Promise.reject(thrown);
          },
        ),
  };
}

/** Whether a key stays until somebody deletes it. Undefined if the client may not know. */
export type Lasting = (entry: ListEntry) => boolean | Promise<boolean | undefined>;

/** A session that has ended since the revision may be one that deletes its keys. */
export function lastingOf(source: KeySource): Lasting {
  const releases = new Map<string, Promise<boolean | undefined>>();
  return ({ holder, lease }) => {
    if (holder === undefined || lease !== undefined) return lease === undefined;
    if (!releases.has(holder)) releases.set(holder, source.releasesKeys(holder));
    return releases.get(holder) ?? false;
  };
}

/** For a selection that has no key on either side of a comparison, which is mostly a typing mistake. */
export function noKeyText({ isExact, prefix }: Selection): string {
  const hint = prefix.includes("*") ? "; a * is an ordinary character here" : "";
  return `no key ${isExact ? "is named" : "begins with"} ${JSON.stringify(prefix)}, then or now${hint}`;
}
