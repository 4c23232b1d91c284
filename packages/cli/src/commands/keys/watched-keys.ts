/** What `caucus kv watch` prints or runs its command for: perhaps the present keys, and then their changes. */
import type { Change, Client, WatchOptions } from "@caucus/client";
import { clusterSource, type Selection } from "../undo/key-source.ts";

/** With `initial`, it is a key that existed when the watch began, as the write that made it. */
export type WatchedChange = Change & { readonly initial?: true };

export interface WatchedKeys {
  readonly changes: AsyncIterable<WatchedChange>;
  /** The first revision that the consumer of `changes` has not finished. Undefined among the present keys. */
  next(): number | undefined;
}

/** The keys are read at the revision after which the watch begins, so no change is missed or repeated. */
export async function watchKeys(
  client: Client,
  selection: Selection,
  options: WatchOptions,
  hasInitial: boolean,
): Promise<WatchedKeys> {
  const { isExact, prefix } = selection;
  const watch = client.watch(isExact ? { key: prefix } : prefix, options);
  const start = await watch.start;
  let next: number | undefined;
  async function* changes(): AsyncGenerator<WatchedChange> {
    for await (const page of hasInitial ? clusterSource(client).pages(selection, start) : []) {
      for (const { key, keyEncoding = "utf-8", lease = "0", ...record } of page) {
        options.signal?.throwIfAborted();
        const place = { revision: record.modRevision, isLast: false, initial: true } as const;
        yield { type: "put", key, keyEncoding, ...place, ...record, lease, previous: undefined };
      }
    }
    next = options.from ?? start + 1;
    for await (const change of watch) {
      next = change.revision;
      yield change;
      if (change.isLast) next++;
    }
  }
  return { changes: changes(), next: () => next };
}
