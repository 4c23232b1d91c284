/** Who calls most, and which prefixes are the busiest and the largest. */
import { CaucusError, type TrafficView } from "@caucus/client";
import type { VNode } from "preact";
import { ReadableKeys } from "../keys/readable-keys.tsx";
import { Failure, Gauge, Hint, Lacks, More, Panel, Search, Show, Table } from "../parts/blocks.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useGrowing, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, moment, number, size } from "../parts/words.ts";

const TOP_EVERY_MS = 2_000;
/** The API gives no more. */
const ROWS_MAX = 100;
const SORTS = ["calls", "received", "sent", "time", "errors", "watches"] as const;
const COLUMNS = ["Share", "Calls/s#", "Received/s#", "Sent/s#", "Time/s#", "Errors/s#", "Watches#"];

type View = { readonly sort: (typeof SORTS)[number]; readonly prefix: string };

export function LoadPage({ query }: Route): VNode {
  const { has } = useSession();
  const sort = SORTS.find((each) => each === query.get("sort")) ?? "calls";
  const view = { sort, prefix: query.get("prefix") ?? "" };
  const mayRead = useMay({ verb: "read", prefix: view.prefix });
  const choice = (
    <label>
      Sort by{" "}
      <select
        value={sort}
        onChange={(event) => go("load", { ...view, sort: event.currentTarget.value })}
      >
        {SORTS.map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
    </label>
  );
  const mayOperate = has("cluster:operate");
  return (
    <div class="stack load">
      <Panel title="Traffic of the last 10 to 20 seconds" actions={mayOperate && choice}>
        {mayOperate ? (
          <Top {...view} />
        ) : (
          <Lacks right="cluster:operate" what="Seeing the traffic" />
        )}
      </Panel>
      {mayRead && <Usage {...view} />}
      {mayRead === false && (
        <Panel title="Size by prefix">
          <ReadableKeys page="load" prefix={view.prefix} />
        </Panel>
      )}
    </div>
  );
}

function Top({ sort }: View): VNode {
  const { client } = useSession();
  const live = useGrowing(
    10,
    async (signal, wanted) => {
      const limit = Math.min(wanted, ROWS_MAX);
      return { ...(await client.top({ sort, limit, signal })), limit };
    },
    every(TOP_EVERY_MS),
    [sort],
  );
  const rowOf = (row: TrafficView, total: TrafficView): VNode => (
    <tr key={row.name}>
      <th scope="row" class="code">
        {visible(row.name) || "(no folder)"}
      </th>
      <Share part={row[sort]} whole={total[sort]} />
      <Figures
        of={{
          "Calls/s": row.calls.toFixed(1),
          "Received/s": size(row.received),
          "Sent/s": size(row.sent),
          "Time/s": `${number(Math.round(row.time))} ms`,
          "Errors/s": row.errors.toFixed(1),
          Watches: number(row.watches),
        }}
      />
    </tr>
  );
  return (
    <Show live={live}>
      {({ callers, isFiltered, limit, missing, prefixes, total }) => (
        <>
          {missing.map(({ id, reason }) => (
            <p key={id} class="notice warn">
              Node {id} is not included: {reason}.
            </p>
          ))}
          <Table label="Callers" columns={["Caller", ...COLUMNS]}>
            {callers.map((row) => rowOf(row, total))}
          </Table>
          <Table label="Busiest prefixes" columns={["Prefix", ...COLUMNS]}>
            {prefixes.map((row) => rowOf(row, total))}
          </Table>
          {Math.max(callers.length, prefixes.length) === limit && (
            <Cut rows={limit} more={live.more} />
          )}
          <Hint>
            {isFiltered && "Prefixes that you may not read are hidden. "}
            <code>caucus throttle set CALLER --rate 10</code> slows a caller down.
          </Hint>
        </>
      )}
    </Show>
  );
}

function Usage({ prefix, sort }: View): VNode {
  const { client } = useSession();
  // Each sum scans the keys, so it is repeated only when the user asks, also after a failure.
  const live = useGrowing(
    20,
    (signal, limit) =>
      client
        .usage(prefix, { limit: Math.min(limit, ROWS_MAX), signal, timeoutMs: 60_000 })
        .then((usage) => ({ ...usage, atMs: Date.now() }))
        .catch((thrown: unknown) => CaucusError.from(thrown)),
    () => new Promise(() => {}),
    [prefix],
  );
  return (
    <Panel
      title="Size by prefix"
      actions={
        <button type="button" onClick={live.refresh}>
          Count again
        </button>
      }
    >
      <Search
        label="Prefix"
        value={prefix}
        isExact
        onSearch={(text) => go("load", { sort, prefix: text })}
      />
      <Show live={live}>
        {(usage) =>
          usage instanceof CaucusError ? (
            <Failure error={usage} />
          ) : (
            <>
              <Table
                label="Largest prefixes"
                columns={["Prefix", "Share", "Keys#", "Size#", "Old versions#", "History#"]}
              >
                {usage.prefixes.map((row) => (
                  <tr key={row.prefix}>
                    <th scope="row" class="code">
                      {row.prefix === prefix ? (
                        "(no folder)"
                      ) : (
                        <a href={hrefOf("load", { sort, prefix: row.prefix })}>
                          {visible(row.prefix)}
                        </a>
                      )}
                    </th>
                    <Share
                      part={row.bytes + row.historyBytes}
                      whole={usage.total.bytes + usage.total.historyBytes}
                    />
                    <Figures
                      of={{
                        Keys: number(row.keys),
                        Size: size(row.bytes),
                        "Old versions": number(row.versions),
                        History: size(row.historyBytes),
                      }}
                    />
                  </tr>
                ))}
              </Table>
              {usage.prefixes.reduce((sum, row) => sum + row.keys + row.versions, 0) <
                usage.total.keys + usage.total.versions && (
                <Cut rows={usage.prefixes.length} more={live.more} />
              )}
              <Hint>
                In all, {counted(usage.total.keys, "key")} with {size(usage.total.bytes)}, and{" "}
                {size(usage.total.historyBytes)} of history. Counted at {moment(usage.atMs)}.
              </Hint>
            </>
          )
        }
      </Show>
    </Panel>
  );
}

function Cut({ more, rows }: { readonly rows: number; readonly more: () => void }): VNode {
  const text = `Only the ${rows} largest are listed.`;
  return rows < ROWS_MAX ? <More onClick={more}>{text}</More> : <footer>{text}</footer>;
}

/** On a narrow screen, each figure has its name beside it. */
function Figures({ of }: { readonly of: Readonly<Record<string, string>> }): VNode {
  return (
    <>
      {Object.entries(of).map(([name, text]) => (
        <td key={name} class="figure" data-name={name}>
          {text}
        </td>
      ))}
    </>
  );
}

function Share({ part, whole }: { readonly part: number; readonly whole: number }): VNode {
  const share = whole === 0 ? 0 : part / whole;
  return (
    <td>
      <Gauge share={share}>{Math.round(100 * share)} %</Gauge>
    </td>
  );
}
