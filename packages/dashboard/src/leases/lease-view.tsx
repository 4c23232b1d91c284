/** One lease with its keys. It may be a session of Consul. */
import type { Client, LeaseView as Lease } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { nameOfKey, textOfKey } from "../keys/key-rows.ts";
import { Facts, Gauge, Hint, Name, Panel, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf, placeOf } from "../parts/route.ts";
import { TIMEOUT_MS_MAX, useSession } from "../parts/session.ts";
import { Some } from "../parts/some.tsx";
import { every, noneIf, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, duration, number } from "../parts/words.ts";
import { Tags } from "../services/status.tsx";
import { hexOf, isShortId, readingsOf } from "./lease-ids.ts";

const EVERY_MS = 1_000;
const KEYS_MAX = 1_000;
const KEYS_NAMED = 5;
const LOCKS_NAMED = 20;
/** Other leases whose ids begin like that of a session are rare. */
const NEIGHBOURS_MAX = 10;
/** The lease of a session without a time to live has the longest one that there is. */
const TTL_MS_MAX = 9_000_000_000_000;

function isEndless({ consulSession, ttlMs }: Lease): boolean {
  return consulSession !== undefined && ttlMs === TTL_MS_MAX;
}

export function timeToLive(lease: Lease): string {
  if (isEndless(lease)) return "none";
  return lease.consulSession ? `2 × ${lease.consulSession.ttl}` : duration(lease.ttlMs);
}

export function Remaining({ lease }: { readonly lease: Lease }): VNode {
  const { remainingMs, ttlMs } = lease;
  if (isEndless(lease)) return <span class="faint">no limit</span>;
  return <Gauge share={remainingMs / ttlMs}>{duration(remainingMs)}</Gauge>;
}

const UNSEEN = noneIf("not_found", "permission_denied");

/** The first reading of the text that is the id of a lease which the user can see, or else a session with this short id. */
export async function findLease(client: Client, text: string): Promise<string | undefined> {
  const show = (id: string) => client.leases.show(id, { limit: 1 }).catch(UNSEEN);
  for (const id of readingsOf(text)) if (await show(id)) return id;
  if (!isShortId(text)) return undefined;
  const first = BigInt(`0x${text}`) << 32n;
  const page = { ...(first > 0n && { after: String(first - 1n) }), limit: NEIGHBOURS_MAX };
  for (const { id } of (await client.leases.list(page).catch(UNSEEN))?.leases ?? []) {
    const session = BigInt(id) >> 32n === first >> 32n && (await show(id))?.consulSession;
    if (session) return session.id;
  }
  return undefined;
}

/** Who a session is. Until that is known, and for a user who may not see it, this is its short id. */
export function SessionName({ lease }: { readonly lease: string }): VNode {
  const { client } = useSession();
  const { name, node } =
    useLive(
      (signal) => client.leases.show(lease, { limit: 1, signal }).catch(UNSEEN),
      () => new Promise(() => {}),
      [lease],
    ).value?.consulSession ?? {};
  const shortId = BigInt(lease).toString(16).padStart(16, "0").slice(0, 8);
  return <>{visible(`${name || shortId}${node ? ` on ${node}` : ""}`)}</>;
}

/** A text that can be read in two ways is taken as decimal, so a link never leads to another lease. */
export function LeaseView({ text }: { readonly text: string }): VNode {
  const { client } = useSession();
  const [id = ""] = readingsOf(text);
  const live = useLive(
    async (signal) => ({
      lease: await client.leases.show(id, { limit: KEYS_MAX, signal }).catch(noneIf("not_found")),
    }),
    (signal, shown) => every(shown.lease ? EVERY_MS : 10 * EVERY_MS)(signal, shown),
    [id],
  );
  const lease = live.value?.lease;
  const session = lease?.consulSession;
  return (
    <Panel
      title={
        <>
          {session ? "Session" : "Lease"}{" "}
          <span class="code">{visible(session?.id ?? (lease ? id : text))}</span>
        </>
      }
      actions={
        lease && <EndLease id={id} label={session ? "Destroy" : "Revoke"} onDone={live.refresh} />
      }
      isWanted={(live.value ?? live.error) !== undefined}
    >
      <Show live={live}>
        {() =>
          lease === undefined ? (
            <Hint>This lease or session has ended, or never existed.</Hint>
          ) : (
            <div class="short">
              <Facts of={factsOf(lease)} />
              <LeaseKeys lease={lease} />
            </div>
          )
        }
      </Show>
    </Panel>
  );
}

function factsOf(lease: Lease): Readonly<Record<string, ComponentChildren>> {
  const session = lease.consulSession;
  const facts = {
    Remaining: <Remaining lease={lease} />,
    "Time to live": `${timeToLive(lease)}${session && !isEndless(lease) ? ", since Consul doubles it" : ""}`,
    Keys: number(lease.keyCount),
  };
  if (session === undefined) return { ...facts, "In hex": hexOf(lease.id) };
  const { behavior, checks, lockDelayMs, name, node } = session;
  return {
    ...facts,
    Name: name,
    Node: <a href={hrefOf("nodes", { node })}>{visible(node)}</a>,
    Checks: checks.length > 0 ? <Tags tags={checks} /> : "none",
    "Its end": `${behavior}s its keys`,
    "Lock delay": duration(lockDelayMs),
  };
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
        {(key) => {
          const text = textOfKey(key, lease.keyEncoding);
          return (
            <a class="row key" href={hrefOf("keys", text ? placeOf(text) : { bytes: key })}>
              <Name isCode text={nameOfKey(key, lease.keyEncoding)} />
            </a>
          );
        }}
      </LongList>
      {lease.more && (
        <Hint>
          These are the first {number(lease.keys.length)}. <code>caucus lease show {lease.id}</code>{" "}
          lists all.
        </Hint>
      )}
    </>
  );
}

interface EndLeaseProps {
  readonly id: string;
  readonly label: string;
  /** The key of the claim that the user has chosen. It may be beyond the first page. */
  readonly claimKey?: string;
  readonly onDone: () => Promise<void>;
}

/** Each key of a session is a lock. Of a lease, only those keys are claims that end with its id. */
function locksOf(
  { consulSession, id, keyEncoding, keys }: Lease,
  chosen: readonly string[],
): readonly string[] {
  const ending = `/${consulSession?.id ?? hexOf(id)}`;
  const lockOf = (key: string, encoding: string): string | [] => {
    const spelled = encoding === "base64" ? atob(key) : key;
    if (!spelled.endsWith(ending)) return consulSession ? nameOfKey(key, encoding) : [];
    const name = spelled.slice(0, -ending.length);
    return nameOfKey(encoding === "base64" ? btoa(name) : name, encoding);
  };
  return [
    ...chosen.flatMap((key) => lockOf(key, "utf-8")),
    ...keys.flatMap((key) => lockOf(key, keyEncoding)),
  ];
}

/** This is also how a lock is ended: many holders would not notice that only their key is gone. */
export function EndLease({ claimKey, id, label, onDone }: EndLeaseProps): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const lease = await client.leases.show(id, { limit: KEYS_MAX });
    const { consulSession: session, keyCount, keyEncoding, keys, more } = lease;
    const names = keys.map((key) => nameOfKey(key, keyEncoding));
    const chosen = more && claimKey && !names.includes(claimKey) ? [claimKey] : [];
    const locks = locksOf(lease, chosen);
    // These are beyond the page, or the user may not see them.
    const unseen = session ? 0 : keyCount - keys.length - chosen.length;
    const count = session ? keyCount : locks.length;
    const { behavior = "delete", lockDelayMs = 0 } = session ?? {};
    return {
      question: session
        ? `Destroy the session ${session.name || session.id} on ${session.node}?`
        : `Revoke the lease ${id}?`,
      body: (
        <>
          <p>
            This {behavior}s {counted(keyCount, "key")} and any that it gets meanwhile.
            {lockDelayMs > 0 && ` Nobody can acquire those keys for ${duration(lockDelayMs)}.`}
          </p>
          {!session && <Some names={names} shown={KEYS_NAMED} count={keyCount} />}
          {count + unseen > 0 && (
            <p>
              It ends its claims to {count > 0 ? counted(count, "lock") : "any locks"}
              {unseen > 0 &&
                `${count > 0 ? ", and any" : ""} among ${counted(unseen, "further key")} that this page can't look at`}
              . Where it is the holder, another can take over, while its program may go on until it
              notices that.
            </p>
          )}
          <Some names={locks} shown={LOCKS_NAMED} count={count} />
        </>
      ),
      act: () => client.leases.revoke(id, { timeoutMs: TIMEOUT_MS_MAX }).then(onDone),
    };
  };
  return <Confirm label={label} isGrave plan={plan} />;
}
