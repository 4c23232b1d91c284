/** The locks with their holders, and the leases with the time that they have left. */
import type { VNode } from "preact";
import { Failure, Hint, Lacks, Panel, Search, Show, Table } from "../parts/blocks.tsx";
import { useAction } from "../parts/confirm.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, noneIf, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { number } from "../parts/words.ts";
import { isShortId, readingsOf } from "./lease-ids.ts";
import { findLease, LeaseView, Remaining, timeToLive } from "./lease-view.tsx";
import { Locks } from "./lock-list.tsx";
import { LockView, type Place } from "./lock-view.tsx";

/** The remaining time of each lease takes a request of its own. */
const EVERY_MS = 5_000;
const PAGE_ROWS = 12;

export function LeasesPage({ query }: Route): VNode {
  const { client, has } = useSession();
  const place: Place = Object.fromEntries(query);
  const { find = "", lease = "", lock = "" } = place;
  const { error, run } = useAction();
  const openLease = async (text: string): Promise<void> => {
    const { hash } = location;
    const isUnclear = readingsOf(text).length > 1 || isShortId(text);
    const found = isUnclear ? await findLease(client, text) : undefined;
    if (location.hash === hash) go("leases", { ...place, lease: found ?? text });
  };
  return (
    <div class="halves">
      <div class="stack">
        <Panel title="Locks and elections">
          <Search
            label="Name of a lock, or a part of it"
            value={find}
            onSearch={(text) => go("leases", { ...place, find: text, lock: undefined })}
          />
          <Locks find={find} place={place} />
        </Panel>
        {lock !== "" && <LockView key={lock} name={lock} place={place} />}
      </div>
      <div class="stack">
        <Panel title="Leases and sessions">
          <Search
            label="Id of a lease or a session"
            value={lease}
            onSearch={(text) => void run(() => openLease(text))}
          />
          {error && <Failure error={error} />}
          {lease !== "" && readingsOf(lease).length === 0 && (
            <p class="notice warn">
              The id of a lease is a number, decimal or hexadecimal, and that of a session is a
              UUID.
            </p>
          )}
          {has("leases:manage") ? (
            <Leases place={place} />
          ) : (
            <Lacks right="leases:manage" what="You can look up your own leases. Listing all" />
          )}
        </Panel>
        {readingsOf(lease).length > 0 && <LeaseView key={lease} text={lease} />}
      </div>
    </div>
  );
}

function Leases({ place }: { readonly place: Place }): VNode {
  const { client } = useSession();
  const after = place["after"];
  const live = useLive(
    async (signal) => {
      const { leases, more } = await client.leases.list({
        ...(after && { after }),
        limit: PAGE_ROWS,
        signal,
      });
      // A lease may have ended since the list was read.
      const shown = await Promise.all(
        leases.map(({ id }) =>
          client.leases.show(id, { limit: 1, signal }).catch(noneIf("not_found")),
        ),
      );
      return {
        leases: shown.flatMap((each) => each ?? []),
        next: more ? leases.at(-1)?.id : undefined,
      };
    },
    every(EVERY_MS),
    [after],
  );
  return (
    <Show live={live}>
      {({ leases, next }) => (
        <>
          {leases.length === 0 ? (
            <Hint>
              There are no {after && "further "}leases. A key with a time to live has one, and so
              has each claim to a lock.
            </Hint>
          ) : (
            <Table
              label="Leases that live"
              columns={["Lease", "Time to live#", "Remaining", "Keys#"]}
            >
              {leases.map((lease) => (
                <tr key={lease.id}>
                  <th scope="row" class="code">
                    <a
                      href={hrefOf("leases", {
                        ...place,
                        lease: lease.consulSession?.id ?? lease.id,
                      })}
                    >
                      {lease.consulSession
                        ? visible(
                            `session ${lease.consulSession.name || lease.consulSession.id.slice(0, 8)}`,
                          )
                        : lease.id}
                    </a>
                    {lease.consulSession && (
                      <div class="faint">on {visible(lease.consulSession.node)}</div>
                    )}
                  </th>
                  <td class="figure">{visible(timeToLive(lease))}</td>
                  <td>
                    <Remaining lease={lease} />
                  </td>
                  <td class="figure">{number(lease.keyCount)}</td>
                </tr>
              ))}
            </Table>
          )}
          <Pages place={place} next={next} />
        </>
      )}
    </Show>
  );
}

function Pages({
  next,
  place,
}: {
  readonly place: Place;
  readonly next: string | undefined;
}): VNode | null {
  const { after, ...first } = place;
  if (next === undefined && after === undefined) return null;
  return (
    <footer>
      {after !== undefined && <a href={hrefOf("leases", first)}>First page</a>}
      {next !== undefined && <a href={hrefOf("leases", { ...first, after: next })}>Next page</a>}
    </footer>
  );
}
