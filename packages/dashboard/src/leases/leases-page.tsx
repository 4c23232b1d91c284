/** The locks with their holders, and the leases with the time that they have left. */
import type { VNode } from "preact";
import { Hint, Lacks, Panel, Search, Show, Table } from "../parts/blocks.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { number } from "../parts/words.ts";
import { leaseIdOf } from "./consul-session.tsx";
import { LeaseView, LockView, Remaining, timeToLive } from "./details.tsx";

const EVERY_MS = 2_000;
/** The remaining time of each lease takes a request of its own. */
const LEASES_EVERY_MS = 5_000;
const PAGE_ROWS = 12;

type Place = Readonly<Record<string, string>>;

export function LeasesPage({ query }: Route): VNode {
  const mayList = useSession().rights.has("leases:manage");
  const mayRead = useMay({ verb: "read", prefix: "" });
  const place: Place = Object.fromEntries(query);
  const { lease = "", lock = "" } = place;
  const isId = /^\d+$/.test(leaseIdOf(lease));
  return (
    <div class="halves">
      <div class="stack">
        <Panel title="Locks and elections">
          <Search
            label="Name of a lock"
            value={lock}
            onSearch={(text) => go("leases", { ...place, lock: text })}
          />
          {mayList && mayRead && <Locks place={place} />}
          {(!mayList || mayRead === false) && (
            <Lacks
              right="leases:manage"
              what="You can look up a lock by its name. Besides reading all keys, listing all"
            />
          )}
        </Panel>
        {lock !== "" && <LockView name={lock} place={place} />}
      </div>
      <div class="stack">
        <Panel title="Leases and sessions">
          <Search
            label="Id of a lease or a session"
            value={lease}
            onSearch={(text) => go("leases", { ...place, lease: text.trim() })}
          />
          {mayList ? (
            <Leases place={place} />
          ) : (
            <Lacks right="leases:manage" what="You can look up your own leases. Listing all" />
          )}
        </Panel>
        {isId && <LeaseView key={lease} id={lease} />}
        {lease !== "" && !isId && (
          <Hint>A lease id is a number, and a session id is a UUID. The list shows names.</Hint>
        )}
      </div>
    </div>
  );
}

function Locks({ place }: { readonly place: Place }): VNode {
  const { client } = useSession();
  const after = place["locks-after"];
  const live = useLive(
    (signal) => client.listLocks({ after, limit: PAGE_ROWS, signal }),
    every(EVERY_MS),
    [after],
  );
  return (
    <Show live={live}>
      {({ locks, next }) => (
        <>
          {locks.length === 0 ? (
            <Hint>
              No lease holds a lock; <code>caucus lock NAME -- COMMAND</code> takes one. For the
              locks of Consul's clients, look up the key above, or choose a session.
            </Hint>
          ) : (
            <Table
              label="Locks that are held"
              columns={["Lock", "Lease of the holder", "Waiting#"]}
            >
              {locks.map(({ lease, name, nameEncoding, waiters }) => (
                <tr key={name}>
                  <th scope="row" class="code">
                    {nameEncoding === "base64" ? (
                      `in base64: ${name}`
                    ) : (
                      <a href={hrefOf("leases", { ...place, lock: name })}>{visible(name)}</a>
                    )}
                  </th>
                  <td class="code">
                    <a href={hrefOf("leases", { ...place, lease })}>{lease}</a>
                  </td>
                  <td class="figure">{number(waiters)}</td>
                </tr>
              ))}
            </Table>
          )}
          <Pages place={place} name="locks-after" next={next} />
        </>
      )}
    </Show>
  );
}

function Leases({ place }: { readonly place: Place }): VNode {
  const { client } = useSession();
  const after = place["leases-after"];
  const live = useLive(
    async (signal) => {
      const { leases, more } = await client.leases.list({
        ...(after && { after }),
        limit: PAGE_ROWS,
        signal,
      });
      // A lease may have ended since the list was read.
      const shown = await Promise.all(
        leases.map(({ id }) => client.leases.show(id, { limit: 1, signal }).catch(() => [])),
      );
      return { leases: shown.flat(), next: more ? leases.at(-1)?.id : undefined };
    },
    every(LEASES_EVERY_MS),
    [after],
  );
  return (
    <Show live={live}>
      {({ leases, next }) => (
        <>
          {leases.length === 0 ? (
            <Hint>
              There are no leases. A key with a time to live has one, and so has each claim to a
              lock.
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
          <Pages place={place} name="leases-after" next={next} />
        </>
      )}
    </Show>
  );
}

function Pages({
  name,
  next,
  place,
}: {
  readonly place: Place;
  readonly name: string;
  readonly next: string | undefined;
}): VNode | null {
  if (next === undefined && place[name] === undefined) return null;
  return (
    <footer>
      {place[name] !== undefined && (
        <a href={hrefOf("leases", { ...place, [name]: undefined })}>First page</a>
      )}
      {next !== undefined && <a href={hrefOf("leases", { ...place, [name]: next })}>Next page</a>}
    </footer>
  );
}
