/** Deletes all keys with a prefix, after saying how many they are, and which of them may be locks. */
import { CaucusError, type Client, type ListEntry } from "@caucus/client";
import type { VNode } from "preact";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { Some } from "../parts/some.tsx";
import { visible } from "../parts/visible.tsx";
import { counted, number } from "../parts/words.ts";
import { countKeys, deleteCounted } from "./guarded-writes.ts";
import { nameOfKey } from "./key-rows.ts";

/** The dialog waits for these. */
const EXAMINED_KEYS_MAX = 5_000;
const NAMED_KEYS = 3;

async function firstKeys(client: Client, prefix: string, revision?: number): Promise<ListEntry[]> {
  const entries: ListEntry[] = [];
  for (let more = true; more && entries.length < EXAMINED_KEYS_MAX;) {
    const { key: after, keyEncoding: afterEncoding } = entries.at(-1) ?? {};
    const options = { after, afterEncoding, keysOnly: true, limit: 1_000, revision };
    const page = await client.list(prefix, options);
    entries.push(...page.entries);
    more = page.more;
  }
  return entries;
}

function nameOf({ key, keyEncoding }: ListEntry): string {
  return nameOfKey(key, keyEncoding);
}

/** No condition of a transaction asks for holders, so this looks just before it. */
async function refuseNewLocks(
  client: Client,
  prefix: string,
  seen: readonly ListEntry[],
): Promise<void> {
  const isBound = ({ holder, lease }: ListEntry): boolean => (holder ?? lease) !== undefined;
  const free = new Set(seen.filter((entry) => !isBound(entry)).map(nameOf));
  const taken = (await firstKeys(client, prefix)).find(
    (entry) => isBound(entry) && free.has(nameOf(entry)),
  );
  if (taken === undefined) return;
  throw new CaucusError(
    "conflict",
    `this attempt deleted nothing: ${nameOf(taken)} has got a lease or a lock meanwhile. Cancel, and begin again`,
  );
}

function Warning({
  keys,
  says,
}: {
  readonly keys: readonly ListEntry[];
  readonly says: (count: string) => string;
}): VNode | null {
  if (keys.length === 0) return null;
  return (
    <div class="notice warn">
      {says(counted(keys.length, "key"))}
      <Some names={keys.map(nameOf)} shown={NAMED_KEYS} count={keys.length} />
    </div>
  );
}

export function DeletePrefix({ prefix }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const census = await countKeys(client, prefix);
    const examined = await firstKeys(client, prefix, census.revision);
    return {
      question: `Delete all keys that begin with ${prefix}?`,
      obstacle: census.count === 0 ? "No key begins with this." : undefined,
      body: (
        <>
          <p>
            This deletes <strong>{counted(census.count, "key")}</strong>: all that begin with{" "}
            <code>{visible(prefix)}</code>, in the folders below too. While the history is kept,
            "List deleted keys" shows each, and <code>caucus kv revert</code> puts back all that
            have no lease or lock.
          </p>
          <Warning
            keys={examined.filter(({ holder }) => holder !== undefined)}
            says={(count) => `Sessions hold ${count}, and lose these locks:`}
          />
          <Warning
            keys={examined.filter(({ holder, lease }) => !holder && lease !== undefined)}
            says={(count) =>
              `It includes ${count} with a lease. If one stands for a lock, its holder loses that:`
            }
          />
          {examined.length < census.count && (
            <p class="notice warn">
              Only the first {number(examined.length)} were searched for locks. Those among the
              others are lost too.
            </p>
          )}
        </>
      ),
      async act() {
        await refuseNewLocks(client, prefix, examined);
        await deleteCounted(client, census);
      },
    };
  };
  return <Confirm label="Delete all" isGrave plan={plan} />;
}
