/** One lock: the claims of leases in their order, or else the keys that Consul's sessions hold. */
import type { Client, ListEntry } from "@caucus/client";
import type { VNode } from "preact";
import { MadeBy } from "../keys/history.tsx";
import { Badge, Hint, Panel, Show } from "../parts/blocks.tsx";
import { hrefOf, placeOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, noneIf, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { number } from "../parts/words.ts";
import { hexOf, leaseOfSession } from "./lease-ids.ts";
import { EndLease } from "./lease-view.tsx";

const EVERY_MS = 1_000;
const KEYS_MAX = 1_000;
const CLAIMS_SHOWN = 50;
const VALUE_CHARACTERS_MAX = 80;

export type Place = Readonly<Record<string, string>>;

interface Claim {
  readonly key: string;
  readonly holds: boolean;
  /** The id of a lease, or of a session. */
  readonly owner: string;
  readonly value: string;
  /** Only a lease's claim has one. It is the revision that made the claim. */
  readonly token?: number;
}

/** Every contender of a semaphore holds a key with its session's name. Only `.lock` tells who has a slot. */
function slotsOf(entries: readonly ListEntry[], name: string): readonly string[] | undefined {
  try {
    const { Holders } = JSON.parse(entries.find(({ key }) => key === `${name}/.lock`)?.value ?? "");
    return Array.isArray(Holders) ? Holders : Object.keys(Holders);
  } catch {
    return undefined;
  }
}

async function readLock(client: Client, name: string, signal: AbortSignal) {
  const { holder, revision, waiters } = await client.showLock(name, { signal });
  const { entries, more } = await client.list(`${name}/`, { limit: KEYS_MAX, revision, signal });
  if (holder !== undefined) {
    // A claim is a key of a lease, named after the lock and that lease.
    const waiting = entries
      .filter(({ key, lease }) => lease && key === `${name}/${hexOf(lease)}` && key !== holder.key)
      .map(({ createRevision: token, key, lease = "", value }) => ({
        key,
        holds: false,
        owner: lease,
        token,
        value,
      }))
      .sort((a, b) => a.token - b.token);
    const claims: Claim[] = [{ ...holder, holds: true, owner: holder.lease }, ...waiting];
    return { claims, isCut: waiters > Math.min(waiting.length, CLAIMS_SHOWN - 1), isKnown: true };
  }
  const own = await client
    .get(name, { signal })
    .then((found) => ({ found }), noneIf("permission_denied"));
  const slots = slotsOf(entries, name);
  const claims = [{ ...own?.found, key: name }, ...entries]
    .flatMap(({ holder: owner, key, value = "" }): Claim | [] =>
      owner
        ? {
            key,
            holds: key !== `${name}/${owner}` || slots?.includes(owner) === true,
            owner,
            value,
          }
        : [],
    )
    .sort((a, b) => Number(b.holds) - Number(a.holds));
  return {
    claims,
    isCut: more || claims.length > CLAIMS_SHOWN,
    isKnown: own !== undefined && !more,
  };
}

export function LockView({ name, place }: { readonly name: string; readonly place: Place }): VNode {
  const { client } = useSession();
  const live = useLive((signal) => readLock(client, name, signal), every(EVERY_MS), [name]);
  return (
    <Panel
      title={
        <>
          Lock <span class="code">{visible(name)}</span>
        </>
      }
      isWanted={(live.value ?? live.error) !== undefined && place["lease"] === undefined}
    >
      <Show live={live}>
        {({ claims, isCut, isKnown }) => (
          <>
            {claims.length === 0 && (
              <Hint>
                {isKnown
                  ? "No lease or session holds a lock of exactly this name."
                  : "No lease holds a lock of exactly this name. This page can't see whether a session does."}
              </Hint>
            )}
            <ol class="claims" aria-label="Claims to the lock">
              {claims.slice(0, CLAIMS_SHOWN).map((claim) => (
                <ClaimRow key={claim.key} claim={claim} place={place} onDone={live.refresh} />
              ))}
            </ol>
            {claims[0]?.token === undefined && (
              <Hint>
                Clients of Consul that wait for a lock leave no trace, except at a semaphore.
              </Hint>
            )}
            {isCut && (
              <footer>
                These are not all.{" "}
                <a href={hrefOf("keys", { prefix: `${name}/` })}>Show its keys</a>
              </footer>
            )}
          </>
        )}
      </Show>
    </Panel>
  );
}

interface ClaimRowProps {
  readonly claim: Claim;
  readonly place: Place;
  readonly onDone: () => Promise<void>;
}

function ClaimRow({
  claim: { holds, key, owner, token, value },
  onDone,
  place,
}: ClaimRowProps): VNode {
  const { has } = useSession();
  return (
    <li>
      {holds ? <Badge tone="lead">holds</Badge> : <Badge tone="quiet">waits</Badge>}
      <div>
        {token === undefined ? "session " : "lease "}
        <a class="code" href={hrefOf("leases", { ...place, lease: owner })}>
          {owner}
        </a>{" "}
        <span class="code">{visible(value.slice(0, VALUE_CHARACTERS_MAX))}</span>
        <p class="faint">
          <a href={hrefOf("keys", placeOf(key))}>{visible(key)}</a>
          {token !== undefined && ` · token ${number(token)}`}
          {token !== undefined && holds && <MadeBy name={key} revision={token} />}
        </p>
      </div>
      {has("leases:manage") && (
        <EndLease id={leaseOfSession(owner) ?? owner} label="End" onDone={onDone} />
      )}
    </li>
  );
}
