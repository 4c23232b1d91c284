/** One lock: the claims of leases in their order, or the sessions of Consul that hold it or wait. */
import type { VNode } from "preact";
import { Badge, causeOf, Hint, Panel, Show } from "../parts/blocks.tsx";
import { hrefOf, placeOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { moment, number } from "../parts/words.ts";
import { leaseOfSession } from "./lease-ids.ts";
import { EndLease, SessionName } from "./lease-view.tsx";
import { type Claim, readLock, readOrigin } from "./lock-claims.ts";

const EVERY_MS = 1_000;
const CLAIMS_SHOWN = 50;
const VALUE_CHARACTERS_MAX = 80;

export type Place = Readonly<Record<string, string>>;

export function LockView({ name, place }: { readonly name: string; readonly place: Place }): VNode {
  const { client } = useSession();
  const mayReadName = useMay({ verb: "read", key: name });
  const live = useLive(
    (signal) =>
      mayReadName === undefined
        ? new Promise<never>(() => {})
        : readLock(client, name, mayReadName, signal),
    every(EVERY_MS),
    [name, mayReadName],
  );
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
        {({ claims, isCut, isKnown, revision }) => (
          <>
            {claims.length === 0 && (
              <Hint>
                {isKnown
                  ? "No lease or session holds a lock of exactly this name."
                  : "No lease holds a lock of exactly this name. This page can't see whether a session does."}
              </Hint>
            )}
            {new Set(claims.map(({ key, kind }) => (kind === "key" ? `/${key}` : kind))).size >
              1 && (
              <p class="notice warn">
                These are separate locks with one name. They don't exclude each other.
              </p>
            )}
            <ol class="claims" aria-label="Claims to the lock">
              {claims.slice(0, CLAIMS_SHOWN).map((claim) => (
                <ClaimRow key={claim.key} claim={claim} place={place} onDone={live.refresh}>
                  <Origin name={name} claim={claim} latest={revision} />
                </ClaimRow>
              ))}
            </ol>
            {claims.every(({ kind }) => kind === "key") && (
              <Hint>
                Clients of Consul that wait for a lock leave no trace, except at a semaphore.
              </Hint>
            )}
            {(isCut || claims.length > CLAIMS_SHOWN) && (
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
  readonly children: VNode;
}

function ClaimRow({ children, claim, onDone, place }: ClaimRowProps): VNode {
  const { holds, key, kind, owner, revision, value } = claim;
  const { has } = useSession();
  const lease = leaseOfSession(owner) ?? owner;
  const href = hrefOf("leases", { ...place, lease: owner });
  return (
    <li>
      {holds ? <Badge tone="lead">holds</Badge> : <Badge tone="quiet">waits</Badge>}
      <div>
        {kind === "lease" ? "lease " : "session "}
        <a class="code" href={href}>
          {kind === "lease" ? owner : <SessionName lease={lease} />}
        </a>{" "}
        <span class="code">{visible(value.slice(0, VALUE_CHARACTERS_MAX))}</span>
        {children}
        <p class="faint">
          <a href={hrefOf("keys", placeOf(key))}>{visible(key)}</a>
          {kind === "lease" && ` · token ${number(revision)}`}
        </p>
      </div>
      {has("leases:manage") && <EndLease id={lease} claimKey={key} label="End" onDone={onDone} />}
    </li>
  );
}

interface OriginProps {
  readonly name: string;
  readonly claim: Claim;
  /** The revision at which the claim was read. */
  readonly latest: number;
}

function Origin({ claim, latest, name }: OriginProps): VNode {
  const { client } = useSession();
  const { holds, owner, revision } = claim;
  const { error, value } = useLive(
    (signal) => readOrigin(client, name, claim, latest, signal),
    () => new Promise(() => {}),
    [holds, owner, revision],
  );
  if (error) return <p>Since when is not known yet. {visible(causeOf(error))}</p>;
  const { isExact, timeMs, user } = value ?? {};
  return (
    <p>
      {timeMs !== undefined && (
        <>
          {holds ? "holds since " : "waits since "}
          <time dateTime={new Date(timeMs).toISOString()}>{moment(timeMs)}</time>
          {isExact ? " " : " or earlier "}
        </>
      )}
      {user !== undefined && <>as {visible(user)}</>}
    </p>
  );
}
