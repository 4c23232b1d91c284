/** The keys as a tree, beside the one that is chosen. */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Hint, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { onChange, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { DeletePrefix } from "./delete-prefix.tsx";
import { Editor } from "./editor.tsx";
import { type KeyRow, type KeyRows, readRows, WINDOW_ROWS } from "./key-rows.ts";
import { KeyView } from "./key-view.tsx";
import { ReadableKeys } from "./readable-keys.tsx";

/** Rows are read anew before those in sight come this near to the edge of what was read. */
const MARGIN_ROWS = 100;

export function KeysPage({ query }: Route): VNode {
  const [prefix, key, view] = [query.get("prefix") ?? "", query.get("key"), query.get("view")];
  const [mayRead, mayWrite] = [useMay({ verb: "read", prefix }), useMay({ verb: "write", prefix })];
  const mayDelete = useMay({ verb: "delete", prefix });
  const actions = (
    <>
      {prefix !== "" && mayRead && mayDelete && <DeletePrefix key={prefix} prefix={prefix} />}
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
          onSearch={(text) => go("keys", { prefix: text })}
        />
        <Crumbs prefix={prefix} />
        {mayRead && <Level key={prefix} prefix={prefix} chosen={key} />}
        {mayRead === false && <ReadableKeys prefix={prefix} />}
      </Panel>
      {key !== null ? (
        <KeyView key={key} name={key} prefix={prefix} view={view} />
      ) : view === "new" && mayWrite ? (
        <Panel title="New key">
          <Editor
            name={prefix}
            isNew
            seen={undefined}
            close={(saved) => go("keys", { prefix, key: saved })}
          />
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

function Level({
  chosen,
  prefix,
}: {
  readonly prefix: string;
  readonly chosen: string | null;
}): VNode {
  const { client } = useSession();
  const sight = useRef({ top: 0, start: 0, isReading: true }).current;
  const live = useLive<KeyRows>(
    async (signal, before) => {
      // Where few rows came of many requests, the reading goes on at their end.
      const count = before?.rows.length ?? 0;
      const isShort = before?.isWhole === false && count - sight.top < MARGIN_ROWS;
      sight.start = isShort ? count : Math.max(0, Math.min(count, sight.top - MARGIN_ROWS));
      sight.isReading = true;
      return await readRows(client, prefix, before, sight.start, signal).finally(() => {
        sight.isReading = false;
      });
    },
    onChange(client, { prefix }),
    [prefix],
  );
  const look = (): void => {
    const { isWhole = true, rows = [] } = live.value ?? {};
    const isAbove = sight.top < sight.start - MARGIN_ROWS;
    const isBelow = sight.top > sight.start + WINDOW_ROWS - MARGIN_ROWS;
    const needsMore = !isWhole && rows.length - sight.top < MARGIN_ROWS;
    if (sight.isReading || live.error || !(isAbove || isBelow || needsMore)) return;
    sight.isReading = true;
    live.refresh();
  };
  useEffect(look, [live.value]);
  const scrolled = (top: number): void => {
    sight.top = top;
    look();
  };
  return (
    <Show live={live}>
      {({ isWhole, rows }) =>
        rows.length === 0 ? (
          <Hint>
            {prefix === "" ? (
              "There are no keys yet. They appear here as they are written."
            ) : (
              <>
                No key begins with this. Try a shorter prefix, or{" "}
                <a href={hrefOf("keys", { prefix, key: prefix })}>
                  look for a deleted key of this name
                </a>
                .
              </>
            )}
          </Hint>
        ) : (
          <>
            <LongList
              label="Keys and folders"
              items={rows}
              isWhole={isWhole}
              keyOf={({ order }) => order}
              onScroll={scrolled}
            >
              {(row) => <Row row={row} prefix={prefix} isChosen={row.path === chosen} />}
            </LongList>
            <footer>
              {isWhole
                ? counted(rows.length, "entry", "entries")
                : `The first ${counted(rows.length, "entry", "entries")}; scroll for more`}
            </footer>
          </>
        )
      }
    </Show>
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
  if (kind === "bytes") return <span class="row code faint">not text; in base64: {path}</span>;
  const href =
    kind === "folder" ? hrefOf("keys", { prefix: path }) : hrefOf("keys", { prefix, key: path });
  return (
    <a
      class={`row ${kind}`}
      href={href}
      aria-current={isChosen && kind === "key" ? "true" : undefined}
    >
      <span class="name code">{visible(path.slice(prefix.lastIndexOf("/") + 1) || path)}</span>
    </a>
  );
}
