/** The keys with a prefix that are gone, as far as the history has their deletion. */
import { shellWord } from "@caucus/base";
import type { Client } from "@caucus/client";
import type { VNode } from "preact";
import { Hint, Name, Panel, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { onChange, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, moment, number } from "../parts/words.ts";
import { ENDINGS } from "./history.tsx";

const ROWS_MAX = 10_000;

interface Deletion {
  readonly key: string;
  readonly type: keyof typeof ENDINGS;
  readonly revision: number;
  readonly timeMs: number | undefined;
}

interface Deletions {
  /** The newest come first. */
  readonly rows: readonly Deletion[];
  readonly isCut: boolean;
  readonly revision: number;
}

/** Reads only what has changed since `before`, unless that is compacted. */
async function readDeletions(
  client: Client,
  prefix: string,
  before: Deletions | undefined,
  signal: AbortSignal,
): Promise<Deletions> {
  const { oldestRevision, revision: until } = await client.retention({ signal });
  if (before?.revision === until) return before;
  const known = before && before.revision >= oldestRevision ? before : undefined;
  const gone = new Map(
    known?.rows.toSorted((a, b) => a.revision - b.revision).map((row) => [row.key, row]),
  );
  const options = { from: known && known.revision + 1, until, signal };
  // A new iterator would pass all the entries that the map has deleted.
  const oldest = gone.keys();
  let isCut = known?.isCut ?? false;
  for await (const { changes, revision, timeMs } of client.changes(prefix, options)) {
    for (const { key, keyEncoding, type } of changes) {
      if (keyEncoding === "base64") continue;
      gone.delete(key);
      if (type !== "put") gone.set(key, { key, type, revision, timeMs });
      if (gone.size > ROWS_MAX) isCut = gone.delete(oldest.next().value as string);
    }
  }
  return {
    rows: [...gone.values()].sort((a, b) => b.revision - a.revision),
    isCut,
    revision: until,
  };
}

/** Brings back the keys that were there at a revision, and changes no other. */
function RevertCommand({
  prefix,
  revision,
}: {
  readonly prefix: string;
  readonly revision: number;
}): VNode {
  const command = `caucus kv revert --only-missing --to ${revision} -- ${shellWord(prefix)}`;
  return <code>{visible(command)}</code>;
}

export function DeletedKeys({ prefix }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const live = useLive<Deletions>(
    (signal, before) => readDeletions(client, prefix, before, signal),
    onChange(client, { prefix }),
    [prefix],
  );
  const last = live.value?.rows.find(({ type }) => type === "delete");
  return (
    <Panel title="Deleted keys" isWanted={live.value !== undefined}>
      <Show live={live}>
        {({ isCut, rows }) =>
          rows.length === 0 && !isCut ? (
            <Hint>
              The history that the cluster keeps has no deleted key that begins with this.
            </Hint>
          ) : (
            <>
              <LongList label="Deleted keys" items={rows} keyOf={({ key }) => key}>
                {({ key, revision, timeMs, type }) => (
                  <a class="row key deleted" href={hrefOf("keys", { prefix, key })}>
                    <Name isCode text={key} />
                    <span class="faint">
                      {timeMs !== undefined && `${moment(timeMs)} · `}
                      {ENDINGS[type]} at revision {number(revision)}
                    </span>
                  </a>
                )}
              </LongList>
              <footer>
                {isCut
                  ? `The last ${counted(rows.length, "key")}; a longer prefix finds others`
                  : counted(rows.length, "key")}
                {last && prefix !== "" && (
                  <p>
                    To undo the last deletion, but for keys with a lease or a lock:{" "}
                    <RevertCommand prefix={prefix} revision={last.revision - 1} />
                  </p>
                )}
              </footer>
            </>
          )
        }
      </Show>
    </Panel>
  );
}
