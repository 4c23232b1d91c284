/** Every change of keys holds only for what the user has seen. */
import { CaucusError, type Client, type StoredValue } from "@caucus/client";
import { PATIENTLY, TIMEOUT_MS_MAX } from "../parts/session.ts";
import { noneIf } from "../parts/use-live.ts";

const WRITE_MS = 5_000;
/** The node's timeout runs while the value arrives, and buffers on the way hide that progress. */
const UPLOAD_BYTES_PER_MS = 10;

export type Version = StoredValue<Uint8Array>;

export type Content = Pick<Version, "flags" | "lease" | "value">;

/** Resolves with false if the key is not as it was seen. Undefined content deletes. A key keeps its holder. */
export async function replace(
  client: Client,
  key: string,
  seen: Version | undefined,
  content: Content | undefined,
): Promise<boolean> {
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
  const uploadMs = Math.ceil((content?.value.length ?? 0) / UPLOAD_BYTES_PER_MS);
  const { succeeded } = await keys
    .transaction({ success: [content === undefined ? { op: "delete", key } : put(content)] })
    .if({ key, modRevision: seen?.modRevision ?? 0 })
    .commit({ timeoutMs: Math.min(TIMEOUT_MS_MAX, WRITE_MS + uploadMs) });
  return succeeded;
}

/** Like {@link replace}, but a conflict rejects. */
export async function requireReplaced(...change: Parameters<typeof replace>): Promise<void> {
  if (!(await replace(...change))) throw changedMeanwhile();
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
  const { count = 0, revision = 0 } = await client.list(prefix, { ...PATIENTLY, countOnly: true });
  return { prefix, count, revision };
}

/** Rejects if a key has been added since. New values are no conflict, or a busy prefix could never go. */
export async function deleteCounted(client: Client, { prefix, revision }: Census): Promise<void> {
  const guarded = client.transaction().if({ prefix, createRevision: revision + 1, is: "less" });
  try {
    if ((await guarded.delete({ prefix }).commit({ timeoutMs: TIMEOUT_MS_MAX })).succeeded) return;
  } catch (thrown) {
    const isInDoubt = CaucusError.from(thrown).outcome === "unknown";
    if (isInDoubt && (await endsEmpty(client, prefix).catch(() => false))) return;
    throw thrown;
  }
  throw new CaucusError(
    "conflict",
    "this attempt deleted nothing: a key was added meanwhile. Cancel, and begin again to count anew",
  );
}

/** A deletion that has begun always ends. Until then, reads of its keys time out, and others don't. */
async function endsEmpty(client: Client, prefix: string): Promise<boolean> {
  for (;;) {
    await client.retention(PATIENTLY);
    const census = await countKeys(client, prefix).catch(noneIf("timeout"));
    if (census !== undefined) return census.count === 0;
  }
}
