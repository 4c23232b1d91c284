/** Every change of keys holds only for what the user has seen. */
import { CaucusError, type Client, type StoredValue } from "@caucus/client";

export type Version = StoredValue<Uint8Array>;

export type Outcome =
  | { readonly kind: "done" }
  /** `theirs` is undefined if the key has been deleted. */
  | { readonly kind: "conflict"; readonly theirs: Version | undefined };

/** An undefined value deletes. A key keeps its lease and its holder, and by default its flags. */
export async function replace(
  client: Client,
  key: string,
  seen: Version | undefined,
  value: Uint8Array | undefined,
  flags: string | undefined = seen?.flags,
): Promise<Outcome> {
  const keys = client.bytes();
  const put = (bytes: Uint8Array) =>
    ({
      op: "put",
      key,
      value: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")),
      encoding: "base64",
      ...(seen?.lease !== undefined && { lease: seen.lease }),
      ...(flags !== undefined && flags !== "0" && { flags }),
    }) as const;
  const { succeeded } = await keys
    .transaction({ success: [value === undefined ? { op: "delete", key } : put(value)] })
    .if({ key, modRevision: seen?.modRevision ?? 0 })
    .commit();
  return succeeded ? { kind: "done" } : { kind: "conflict", theirs: await keys.get(key) };
}

/** Like {@link replace}, but a conflict rejects. */
export async function requireReplaced(...change: Parameters<typeof replace>): Promise<void> {
  if ((await replace(...change)).kind === "done") return;
  throw new CaucusError(
    "conflict",
    "nothing was changed: somebody else has changed this key meanwhile. Cancel to see it",
  );
}

/** How many keys had a prefix at a revision. */
export interface Census {
  readonly prefix: string;
  readonly count: number;
  readonly revision: number;
}

export async function countKeys(client: Client, prefix: string): Promise<Census> {
  const { count = 0, revision = 0 } = await client.list(prefix, { countOnly: true });
  return { prefix, count, revision };
}

/** Rejects if a key has been added since. New values are no conflict, or a busy prefix could never go. */
export async function deleteCounted(client: Client, { prefix, revision }: Census): Promise<void> {
  const guarded = client.transaction().if({ prefix, createRevision: revision + 1, is: "less" });
  if ((await guarded.delete({ prefix }).commit()).succeeded) return;
  throw new CaucusError(
    "conflict",
    "nothing was deleted: somebody has added a key meanwhile. Cancel, and begin again to count anew",
  );
}
