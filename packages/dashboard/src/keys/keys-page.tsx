/** The keys as a tree, beside the one that is chosen. */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Hint, Name, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { onChange, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { BinaryKey } from "./binary-key.tsx";
import { DeletePrefix } from "./delete-prefix.tsx";
import { DeletedKeys } from "./deleted-keys.tsx";
import { draftAt } from "./drafts.ts";
import { Editor } from "./editor.tsx";
import { isAllCurrent, isCurrentAt, type KeyRow, type KeyRows, readRows } from "./key-rows.ts";
import { KeyView } from "./key-view.tsx";
import { ReadableKeys } from "./readable-keys.tsx";

export function KeysPage({ query }: Route): VNode {
  const [prefix, key, view] = [query.get("prefix") ?? "", query.get("key"), query.get("view")];
  const { user } = useSession();
  const bytes = query.get("bytes");
  const [mayRead, mayWrite] = [useMay({ verb: "read", prefix }), useMay({ verb: "write", prefix })];
  const mayDelete = useMay({ verb: "delete", prefix });
  const actions = (
    <>
      {prefix !== "" && mayRead && mayDelete && <DeletePrefix prefix={prefix} />}
      {mayWrite && (
        <a class="button" href={hrefOf("keys", { prefix, view: "new" })}>
          New key
        </a>
      )}
    </>
  );
  return (
    <div class="split">
      <Panel title="Keys" actions={actions}>
        <Search
          label="Keys that begin with"
          value={prefix}
          isExact
          onSearch={(text) => go("keys", { prefix: text })}
        />
        <Crumbs prefix={prefix} />
        {mayRead && (
          <Level key={prefix} prefix={prefix} chosen={bytes ? `bytes ${bytes}` : `key ${key}`} />
        )}
        {mayRead === false && <ReadableKeys page="keys" prefix={prefix} />}
        {mayRead === undefined && <Hint>Asking the cluster what this token may read…</Hint>}
      </Panel>
      {key !== null ? (
        <KeyView key={key} name={key} prefix={prefix} view={view} />
      ) : bytes !== null ? (
        <BinaryKey key={bytes} base64={bytes} prefix={prefix} />
      ) : view === "deleted" ? (
        <DeletedKeys key={prefix} prefix={prefix} />
      ) : view === "new" && (mayWrite || draftAt({ user, isNew: true, name: prefix })) ? (
        <Panel key={prefix} title="New key" isWanted>
          <Editor name={prefix} close={(saved) => go("keys", { prefix, key: saved })} />
        </Panel>
      ) : (
        <div class="panel blank">
          <p>Choose a key to see its value and its history.</p>
          <p>
            Keys from <code>/set_kv</code> are not listed here: they spread by gossip, apart from
            the store. A script reads them with <code>GET /</code>.
          </p>
        </div>
      )}
    </div>
  );
}

function Crumbs({ prefix }: { readonly prefix: string }): VNode {
  const folders = [...prefix.matchAll(/[^/]*\//g)];
  return (
    <nav class="crumbs" aria-label="Folders above">
      <a href={hrefOf("keys")}>All keys</a>
      {folders.map(({ 0: name, index }) => (
        <a
          key={index}
          class="code"
          href={hrefOf("keys", { prefix: prefix.slice(0, index + name.length) })}
        >
          {visible(name)}
        </a>
      ))}
    </nav>
  );
}

function idOf({ kind, path }: KeyRow): string {
  return `${kind} ${path}`;
}

function Level({ chosen, prefix }: { readonly prefix: string; readonly chosen: string }): VNode {
  const { client } = useSession();
  const sight = useRef({ top: 0, isReading: true }).current;
  const live = useLive<KeyRows>(
    (signal, before) => {
      sight.isReading = true;
      return readRows(client, prefix, before, sight.top, signal).finally(() => {
        sight.isReading = false;
      });
    },
    onChange(client, { prefix }),
    [prefix],
  );
  const look = (top: number): void => {
    sight.top = top;
    if (sight.isReading || live.error || !live.value || isCurrentAt(live.value, top)) return;
    sight.isReading = true;
    void live.refresh();
  };
  useEffect(() => look(Math.min(sight.top, live.value?.rows.length ?? 0)), [live.value]);
  return (
    <Show live={live}>
      {(level) => (
        <>
          {level.rows.length === 0 ? (
            <Hint>
              {prefix === ""
                ? "There are no keys yet. They appear here as they are written."
                : "No key begins with this."}
            </Hint>
          ) : (
            <LongList
              label="Keys and folders"
              items={level.rows}
              isWhole={level.isWhole}
              keyOf={idOf}
              chosen={chosen}
              onScroll={look}
            >
              {(row) => <Row row={row} prefix={prefix} isChosen={idOf(row) === chosen} />}
            </LongList>
          )}
          <Footer level={level} prefix={prefix} />
        </>
      )}
    </Show>
  );
}

function Footer({ level, prefix }: { readonly level: KeyRows; readonly prefix: string }): VNode {
  const { isWhole, rows } = level;
  const count = counted(rows.length, "entry", "entries");
  const mayBeDeleted =
    prefix !== "" && rows[0]?.path !== prefix && (rows.length === 0 || !prefix.endsWith("/"));
  return (
    <footer>
      {isAllCurrent(level)
        ? count
        : isWhole
          ? `About ${count}`
          : `The first ${count}; scroll for more`}
      {prefix !== prefix.trim() && (
        <a href={hrefOf("keys", { prefix: prefix.trim() })}>Search without the blanks</a>
      )}
      {mayBeDeleted && (
        <a href={hrefOf("keys", { prefix, key: prefix })}>Look for a deleted key of this name</a>
      )}
      <a href={hrefOf("keys", { prefix, view: "deleted" })}>List deleted keys</a>
    </footer>
  );
}

function Row({
  isChosen,
  prefix,
  row: { kind, path },
}: {
  readonly row: KeyRow;
  readonly prefix: string;
  readonly isChosen: boolean;
}): VNode {
  const name = path.slice(prefix.lastIndexOf("/") + 1) || path;
  return (
    <a
      class={kind === "folder" ? "row folder" : "row key"}
      href={hrefOf("keys", kind === "folder" ? { prefix: path } : { prefix, [kind]: path })}
      aria-current={isChosen ? "true" : undefined}
    >
      <Name isCode text={kind === "bytes" ? `in base64: ${path}` : name} />
    </a>
  );
}
