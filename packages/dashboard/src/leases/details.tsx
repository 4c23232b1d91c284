/** One lock with its queue, and one lease with its keys. */
import { CaucusError, type LeaseView as Lease, type ListEntry } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Facts, Gauge, Hint, Panel, Show, Table } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, duration, number } from "../parts/words.ts";
import { DestroySession, isEndless, leaseIdOf, sessionFacts } from "./consul-session.tsx";

const LEASE_EVERY_MS = 1_000;
const KEYS_MAX = 1_000;
const CLAIMS_SHOWN = 50;
const VALUE_CHARACTERS_MAX = 80;

export function timeToLive(lease: Lease): string {
  if (isEndless(lease)) return "none";
  return lease.consulSession ? `2 × ${lease.consulSession.ttl}` : duration(lease.ttlMs);
}

export function Remaining({ lease }: { readonly lease: Lease }): VNode {
  const { remainingMs, ttlMs } = lease;
  if (isEndless(lease)) return <span class="faint">no limit</span>;
  return <Gauge share={remainingMs / ttlMs}>{duration(remainingMs)}</Gauge>;
}

export function LeaseView({ id }: { readonly id: string }): VNode {
  const { client } = useSession();
  const live = useLive(
    (signal) =>
      client.leases.show(leaseIdOf(id), { limit: KEYS_MAX, signal }).catch((thrown: unknown) => {
        if (CaucusError.from(thrown).code === "not_found") return "ended" as const;
        throw thrown;
      }),
    (signal, lease) => every(lease === "ended" ? 3_600_000 : LEASE_EVERY_MS)(signal, lease),
    [id],
  );
  const found = live.value === "ended" ? undefined : live.value;
  const session = found?.consulSession;
  return (
    <Panel
      title={
        <>
          {session ? "Session" : "Lease"} <span class="code">{visible(session?.id ?? id)}</span>
        </>
      }
      actions={
        found &&
        session && <DestroySession lease={found} session={session} onChange={live.refresh} />
      }
    >
      <Show live={live}>
        {(lease) =>
          lease === "ended" ? (
            <Hint>This lease or session has ended, or never existed.</Hint>
          ) : (
            <div class="short">
              <Facts
                of={{
                  Remaining: <Remaining lease={lease} />,
                  "Time to live": `${timeToLive(lease)}${session && !isEndless(lease) ? ", since Consul doubles it" : ""}`,
                  Keys: number(lease.keyCount),
                  ...(session && sessionFacts(session)),
                }}
              />
              <LeaseKeys lease={lease} />
            </div>
          )
        }
      </Show>
    </Panel>
  );
}

function LeaseKeys({ lease }: { readonly lease: Lease }): VNode {
  return (
    <>
      <LongList
        label="Keys of the lease"
        items={lease.keys}
        isWhole={!lease.more}
        keyOf={(key) => key}
      >
        {(key) =>
          lease.keyEncoding === "base64" ? (
            <span class="row code">in base64: {key}</span>
          ) : (
            <a
              class="row key"
              href={hrefOf("keys", { prefix: key.slice(0, key.lastIndexOf("/") + 1), key })}
            >
              <span class="name code">{visible(key)}</span>
            </a>
          )
        }
      </LongList>
      {lease.more && <footer>These are the first {number(lease.keys.length)}.</footer>}
    </>
  );
}

/** A claim is a key of a lease, named after the lock and that lease. The oldest one holds the lock. */
function isClaim(name: string, { key, lease }: ListEntry): boolean {
  return lease !== undefined && key === `${name}/${BigInt.asIntN(64, BigInt(lease)).toString(16)}`;
}

interface HeldKeysProps {
  readonly held: readonly Pick<ListEntry, "holder" | "key">[];
  readonly isKeyKnown: boolean;
  readonly place: Readonly<Record<string, string>>;
}

/** The locks of Consul's clients are keys that a session holds: that of the name, or those below it. */
function HeldKeys({ held, isKeyKnown, place }: HeldKeysProps): VNode {
  if (held.length === 0 && isKeyKnown)
    return <Hint>Nobody holds this lock, and nobody waits for it.</Hint>;
  if (held.length === 0)
    return (
      <Hint>
        No lease claims this lock. You can't see whether a session holds a key of this name.
      </Hint>
    );
  return (
    <Table label="Keys that sessions hold" columns={["Key", "Held by session"]}>
      {held.map(({ holder, key }) => (
        <tr key={key}>
          <th scope="row" class="code">
            {visible(key)}
          </th>
          <td class="code">
            <a href={hrefOf("leases", { ...place, lease: holder })}>{holder}</a>
          </td>
        </tr>
      ))}
    </Table>
  );
}

export function LockView({
  name,
  place,
}: {
  readonly name: string;
  readonly place: Readonly<Record<string, string>>;
}): VNode {
  const { client } = useSession();
  const live = useLive(
    async (signal) => {
      const { holder, revision, waiters } = await client.showLock(name, { signal });
      const { entries } = await client.list(`${name}/`, { limit: KEYS_MAX, revision, signal });
      const waiting = entries
        .filter((entry) => isClaim(name, entry) && entry.key !== holder?.key)
        .map(({ createRevision: token, lease = "", value }) => ({ token, lease, value }))
        .sort((a, b) => a.token - b.token);
      // The key of that name may be beyond the user's rights.
      const own = await client
        .bytes()
        .get(name, { signal })
        .catch(() => null);
      return {
        held: [{ key: name, holder: own?.holder }, ...entries]
          .filter((entry) => entry.holder)
          .slice(0, CLAIMS_SHOWN),
        isKeyKnown: own !== null,
        claims: holder ? [holder, ...waiting.slice(0, CLAIMS_SHOWN)] : [],
        waiters,
        revision,
      };
    },
    every(LEASE_EVERY_MS),
    [name],
  );
  return (
    <Panel
      title={
        <>
          Lock <span class="code">{visible(name)}</span>
        </>
      }
    >
      <Show live={live}>
        {({ claims, held, isKeyKnown, waiters }) =>
          claims.length === 0 ? (
            <HeldKeys held={held} isKeyKnown={isKeyKnown} place={place} />
          ) : (
            <>
              <Table label="Claims to the lock" columns={["Position", "Lease", "Value", "Token#"]}>
                {claims.map(({ lease, token, value }, at) => (
                  <tr key={token}>
                    <th scope="row">
                      {at === 0 ? (
                        <Badge tone="lead">holds</Badge>
                      ) : (
                        <Badge tone="quiet">waits</Badge>
                      )}
                    </th>
                    <td class="code">
                      <a href={hrefOf("leases", { ...place, lease })}>{lease}</a>
                    </td>
                    <td class="code">{visible(value.slice(0, VALUE_CHARACTERS_MAX))}</td>
                    <td class="figure">{number(token)}</td>
                  </tr>
                ))}
              </Table>
              {waiters >= claims.length && (
                <footer>{counted(waiters + 1 - claims.length, "more waits", "more wait")}.</footer>
              )}
            </>
          )
        }
      </Show>
    </Panel>
  );
}
