/** Deletes all keys with a prefix, after saying how many they are, and which of them may be locks. */
import type { Client, ListEntry } from "@caucus/client";
import type { VNode } from "preact";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { Some } from "../parts/some.tsx";
import { visible } from "../parts/visible.tsx";
import { counted, number } from "../parts/words.ts";
import { type Census, countKeys, deleteCounted } from "./guarded-writes.ts";

/** The dialog waits for these. */
const EXAMINED_KEYS_MAX = 5_000;
const NAMED_KEYS = 3;

async function firstKeys(
  client: Client,
  { count, prefix, revision }: Census,
): Promise<ListEntry[]> {
  const entries: ListEntry[] = [];
  for (let more = count > 0; more && entries.length < EXAMINED_KEYS_MAX;) {
    const { key: after, keyEncoding: afterEncoding } = entries.at(-1) ?? {};
    const options = { after, afterEncoding, keysOnly: true, limit: 1_000, revision };
    const page = await client.list(prefix, options);
    entries.push(...page.entries);
    more = page.more;
  }
  return entries;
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
      <Some names={keys.map(({ key }) => key)} shown={NAMED_KEYS} count={keys.length} />
    </div>
  );
}

export function DeletePrefix({ prefix }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const census = await countKeys(client, prefix);
    const examined = await firstKeys(client, census);
    return {
      question: `Delete all keys that begin with ${prefix}?`,
      obstacle: census.count === 0 ? "No key begins with this." : undefined,
      body: (
        <>
          <p>
            This deletes <strong>{counted(census.count, "key")}</strong>: all that begin with{" "}
            <code>{visible(prefix)}</code>, in the folders below too. While the history is kept,
            "List deleted keys" leads to each, and <code>caucus kv revert</code> puts back all that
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
      act: () => deleteCounted(client, census),
    };
  };
  return <Confirm label="Delete all" isGrave plan={plan} />;
}
