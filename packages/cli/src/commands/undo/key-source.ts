/** The keys of a prefix and their past, in a cluster or in a backup. */
import { CaucusError } from "@caucus/base";
import type { Client, ListEntry, RevisionChanges } from "@caucus/client";

const PAGE_KEYS = 1_000;

export interface KeySource extends Pick<Client, "revisionAt"> {
  /** The cluster that a backup is of. */
  readonly origin?: string;
  latest(): Promise<number>;
  /** In byte order. */
  pages(revision: number): AsyncIterable<readonly ListEntry[]>;
  changes(from: number | undefined, until: number | undefined): AsyncIterable<RevisionChanges>;
  /** Whether the keys of this session of Consul are known to outlast it. */
  releasesKeys(holder: string): Promise<boolean>;
}

export type Selection = { readonly prefix: string; readonly isExact?: boolean };

export function clusterSource(client: Client, { isExact, prefix }: Selection): KeySource {
  return {
    revisionAt: client.revisionAt,
    latest: async () => (await client.list(prefix, { limit: 1 })).revision ?? 0,
    async *pages(revision) {
      let last: ListEntry | undefined;
      do {
        const from = { after: last?.key, afterEncoding: last?.keyEncoding };
        // A member of 0.1.0 names no revision, and takes none.
        const page = await client.list(prefix, {
          ...from,
          revision: revision || undefined,
          limit: PAGE_KEYS,
        });
        yield page.entries;
        last = page.more ? page.entries.at(-1) : undefined;
      } while (last !== undefined);
    },
    changes: (from, until) => client.changes(isExact ? { key: prefix } : prefix, { from, until }),
    releasesKeys: (holder) =>
      client.leases
        .show(String(BigInt(`0x${holder.replaceAll("-", "").slice(0, 16)}`)), { limit: 1 })
        .then(
          ({ consulSession }) => consulSession?.behavior === "release",
          (thrown: unknown) =>
            /^(not_found|permission_denied)$/.test(CaucusError.from(thrown).code)
              ? false
              : Promise.reject(thrown),
        ),
  };
}
