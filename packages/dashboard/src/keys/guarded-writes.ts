/** Every change of a key holds only for the version that the user has seen. */
import { CaucusError, type Client, type StoredValue } from "@caucus/client";

export type Version = StoredValue<Uint8Array>;

export type Outcome =
  | { readonly kind: "done" }
  /** `theirs` is undefined if the key has been deleted. */
  | { readonly kind: "conflict"; readonly theirs: Version | undefined };

/** An undefined value deletes. A key keeps its lease. */
export async function replace(
  client: Client,
  key: string,
  seen: Version | undefined,
  value: Uint8Array | undefined,
): Promise<Outcome> {
  const keys = client.bytes();
  const guarded = keys.transaction().if({ key, modRevision: seen?.modRevision ?? 0 });
  const lease = seen?.lease === undefined ? {} : { lease: seen.lease };
  const { succeeded } = await (value === undefined
    ? guarded.delete(key)
    : guarded.put(key, value, lease)
  ).commit();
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
