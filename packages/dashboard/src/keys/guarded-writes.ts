/** Every change of keys holds only for what the user has seen. */
import { CaucusError, type Client, type StoredValue } from "@caucus/client";

export type Version = StoredValue<Uint8Array>;

export type Outcome =
  | { readonly kind: "done" }
  /** `theirs` is undefined if the key has been deleted. */
  | { readonly kind: "conflict"; readonly theirs: Version | undefined };

export type Content = Pick<Version, "flags" | "lease" | "value">;

/** Undefined content deletes. A key keeps its holder. */
export async function replace(
  client: Client,
  key: string,
  seen: Version | undefined,
  content: Content | undefined,
): Promise<Outcome> {
  const keys = client.bytes();
  const put = ({ flags, lease, value }: Content) =>
    ({
      op: "put",
      key,
      value: btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join("")),
      encoding: "base64",
      // Only its owner may name a lease, but every writer may keep it.
      ...(lease !== undefined && (lease === seen?.lease ? { keep_lease: true } : { lease })),
      ...(flags !== undefined && { flags }),
    }) as const;
  const { succeeded } = await keys
    .transaction({ success: [content === undefined ? { op: "delete", key } : put(content)] })
    .if({ key, modRevision: seen?.modRevision ?? 0 })
    .commit();
  return succeeded ? { kind: "done" } : { kind: "conflict", theirs: await keys.get(key) };
}

/** Like {@link replace}, but a conflict rejects. */
export async function requireReplaced(...change: Parameters<typeof replace>): Promise<void> {
  if ((await replace(...change)).kind === "done") return;
  throw changedMeanwhile();
}

export function changedMeanwhile(): CaucusError {
  const message = "this attempt changed nothing: the key has changed meanwhile. Cancel to see it";
  return new CaucusError("conflict", message);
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
    "this attempt deleted nothing: a key was added meanwhile. Cancel, and begin again to count anew",
  );
}
