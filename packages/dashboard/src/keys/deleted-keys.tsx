/** The keys with a prefix that are gone, as far as the history has their deletion. */
import { shellWord } from "@caucus/base";
import type { Client } from "@caucus/client";
import type { VNode } from "preact";
import { Hint, Name, Panel, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { noneIf, onChange, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, moment, number } from "../parts/words.ts";
import { ENDINGS } from "./history.tsx";
import { nameOfKey } from "./key-rows.ts";

const ROWS_MAX = 10_000;
/** Each takes a request. */
const EXAMINED_ROWS_MAX = 100;

interface Deletion {
  readonly key: string;
  readonly keyEncoding: string | undefined;
  /** Whether a revert would restore it. This is noted once it has been asked. */
  isRestorable?: boolean;
  readonly type: keyof typeof ENDINGS;
  readonly revision: number;
  readonly timeMs: number | undefined;
}

interface Deletions {
  /** The newest come first. */
  readonly rows: readonly Deletion[];
  readonly isCut: boolean;
  readonly revision: number;
  /** The last deletion that a revert can undo. */
  readonly undoable: Deletion | undefined;
}

function idOf({ key, keyEncoding }: Pick<Deletion, "key" | "keyEncoding">): string {
  return `${keyEncoding === "base64"} ${key}`;
}

/** A revert skips keys with a lease or a lock, so the release of a lock is nothing to undo. */
async function lastUndoable(
  client: Client,
  rows: readonly Deletion[],
  signal: AbortSignal,
): Promise<Deletion | undefined> {
  for (const [at, row] of rows.filter(({ type }) => type === "delete").entries()) {
    if (row.keyEncoding === "base64" || at === EXAMINED_ROWS_MAX) return row;
    row.isRestorable ??=
      (await client
        .bytes()
        .get(row.key, { revision: row.revision - 1, signal })
        .then((old) => (old?.lease ?? old?.holder) === undefined, noneIf("compacted"))) ?? false;
    if (row.isRestorable) return row;
  }
  return undefined;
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
    known?.rows.toSorted((a, b) => a.revision - b.revision).map((row) => [idOf(row), row]),
  );
  const options = { from: known && known.revision + 1, until, signal };
  // A new iterator would pass all the entries that the map has deleted.
  const oldest = gone.keys();
  let isCut = known?.isCut ?? false;
  for await (const { changes, revision, timeMs } of client.changes(prefix, options)) {
    for (const { key, keyEncoding, type } of changes) {
      const id = idOf({ key, keyEncoding });
      gone.delete(id);
      if (type !== "put") gone.set(id, { key, keyEncoding, type, revision, timeMs });
      if (gone.size > ROWS_MAX) isCut = gone.delete(oldest.next().value as string);
    }
  }
  const rows = [...gone.values()].sort((a, b) => b.revision - a.revision);
  return { rows, isCut, revision: until, undoable: await lastUndoable(client, rows, signal) };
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
  return (
    <Panel title="Deleted keys" isWanted={live.value !== undefined}>
      <Show live={live}>
        {({ isCut, rows, undoable }) =>
          rows.length === 0 && !isCut ? (
            <Hint>
              The history that the cluster keeps has no deleted key that begins with this.
            </Hint>
          ) : (
            <>
              <LongList label="Deleted keys" items={rows} keyOf={idOf}>
                {({ key, keyEncoding, revision, timeMs, type }) => (
                  <a
                    class="row key deleted"
                    href={hrefOf("keys", {
                      prefix,
                      [keyEncoding === "base64" ? "bytes" : "key"]: key,
                    })}
                  >
                    <Name isCode text={nameOfKey(key, keyEncoding)} />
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
                {undoable && prefix !== "" && (
                  <p>
                    To undo the last deletion, but for keys with a lease or a lock:{" "}
                    <RevertCommand prefix={prefix} revision={undoable.revision - 1} />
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
