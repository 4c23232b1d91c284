/** The locks that are held, by leases and by Consul's sessions. */
import type { Client } from "@caucus/client";
import type { VNode } from "preact";
import { Hint, Lacks, More, Show, Table } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useGrowing, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, number } from "../parts/words.ts";
import { hasExactly, hasText } from "../services/search.ts";
import { leaseOfSession, lockOfKey } from "./lease-ids.ts";
import { SessionName } from "./lease-view.tsx";
import { CONSUL_LOCK } from "./lock-claims.ts";
import type { Place } from "./lock-view.tsx";

const EVERY_MS = 2_000;
const FIRST_ROWS = 12;
const PAGE_LOCKS = 1_000;
/** The rank of a name that only contains what is searched. */
const PARTLY = 3;

interface Row {
  readonly name: string;
  readonly rank: number;
  readonly isText: boolean;
  readonly lease: string;
  /** Undefined for Consul's locks. */
  readonly waiters: number | undefined;
  /** Only for a semaphore of Consul: the sessions that hold it or wait. */
  readonly contenders: number | undefined;
}

/** Exact names come first, then those that differ in case, then the lock of a claim's key. */
function rankOf(name: string, key: string, find: string): number | undefined {
  if (name === find) return 0;
  if (hasExactly([name], find)) return 1;
  if (name === lockOfKey(find) || key === find) return 2;
  return hasText([key], find) ? PARTLY : undefined;
}

async function readLocks(client: Client, find: string, limit: number, signal: AbortSignal) {
  const rows = new Map<string, Row>();
  // An exact match may be on any page.
  const wantsMore = (): boolean => rows.size <= limit || find !== "";
  for (const of of ["leases", "sessions"] as const) {
    let after: string | undefined;
    do {
      const page = await client.listLocks({ of, after, limit: PAGE_LOCKS, signal });
      for (const { lease, name: key, nameEncoding, waiters } of page.locks) {
        const slash = key.lastIndexOf("/");
        const isConsul = of === "sessions" && slash > 0;
        const isContender = isConsul && leaseOfSession(key.slice(slash + 1)) === lease;
        const name =
          isContender || (isConsul && key.endsWith(CONSUL_LOCK)) ? key.slice(0, slash) : key;
        const id = `${of} ${isContender} ${isContender ? name : key}`;
        const rank = rankOf(name, key, find);
        if (rank === undefined || (rank === PARTLY && rows.size > limit && !rows.has(id))) continue;
        rows.set(id, {
          name,
          rank,
          isText: nameEncoding !== "base64",
          lease,
          waiters: of === "leases" ? waiters : undefined,
          contenders: isContender ? (rows.get(id)?.contenders ?? 0) + 1 : undefined,
        });
      }
      after = page.next;
    } while (after !== undefined && wantsMore());
    if (!wantsMore()) break;
  }
  const ranked = [...rows].sort(([, a], [, b]) => a.rank - b.rank);
  return { rows: ranked.slice(0, limit), isCut: rows.size > limit };
}

interface LocksProps {
  /** A part of the name. */
  readonly find: string;
  readonly place: Place;
}

export function Locks({ find: given, place }: LocksProps): VNode | null {
  const { has } = useSession();
  const mayRead = useMay({ verb: "read", prefix: "" });
  // People write the name of a lock like a folder, as its keys are in one.
  const find = given.replace(/(?<=.)\/+$/, "");
  if (has("leases:manage") && mayRead !== false)
    return mayRead ? <LockTable find={find} place={place} /> : null;
  return (
    <>
      {[find, lockOfKey(find)].map(
        (lock) =>
          lock && (
            <Hint key={lock}>
              <a href={hrefOf("leases", { ...place, lock })}>Look up the lock {visible(lock)}</a>
            </Hint>
          ),
      )}
      <Lacks
        right={has("leases:manage") ? "read=*" : "leases:manage"}
        what={`You can look up a lock by its whole name. ${has("leases:manage") ? "Listing" : "Besides reading all keys, listing"} all`}
      />
    </>
  );
}

function LockTable({ find, place }: LocksProps): VNode {
  const { client } = useSession();
  const live = useGrowing(
    FIRST_ROWS,
    (signal, limit) => readLocks(client, find, limit, signal),
    every(EVERY_MS),
    [find],
  );
  const linkOf = (part: Place): string => hrefOf("leases", { ...place, lease: undefined, ...part });
  return (
    <Show live={live}>
      {({ isCut, rows }) =>
        rows.length === 0 ? (
          <Hint>
            No lease or session holds a lock{find !== "" && " with this in its name"}.{" "}
            <code>caucus lock NAME -- COMMAND</code> takes one.
          </Hint>
        ) : (
          <>
            <Table label="Locks that are held" columns={["Lock", "Holder", "Waiting#"]}>
              {rows.map(([id, { contenders, isText, lease, name, waiters }]) => (
                <tr key={id}>
                  <th scope="row" class="code">
                    {isText ? (
                      <a href={linkOf({ lock: name })}>{visible(name)}</a>
                    ) : (
                      `in base64: ${name}`
                    )}
                  </th>
                  <td>
                    {contenders === undefined ? (
                      <a class="code" href={linkOf({ lease })}>
                        {waiters === undefined ? <SessionName lease={lease} /> : lease}
                      </a>
                    ) : (
                      `semaphore of ${counted(contenders, "session")}`
                    )}
                  </td>
                  <td class="figure">{waiters === undefined ? "unknown" : number(waiters)}</td>
                </tr>
              ))}
            </Table>
            {isCut && <More onClick={live.more}>These are the first {number(rows.length)}.</More>}
          </>
        )
      }
    </Show>
  );
}
