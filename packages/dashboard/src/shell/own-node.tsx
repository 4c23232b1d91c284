/** Whether the node that has served this page still answers and hears a leader, and where to go if not. */
import { CaucusError, type KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { hrefAt } from "../parts/route.ts";
import { PATIENTLY, useSession } from "../parts/session.ts";
import { isHeardSince } from "../parts/transport.ts";
import { every, useLive } from "../parts/use-live.ts";
import { moment } from "../parts/words.ts";

const PING_EVERY_MS = 1_000;
const CONTACT_EVERY_MS = 2_000;
const PING_MS_MAX = 2_000;
const MEMBERS_EVERY_MS = 10_000;

export interface OwnNode {
  readonly name: string | undefined;
  readonly isLost: boolean;
  readonly isCutOff: boolean;
  readonly heardAtMs: number | undefined;
  readonly others: readonly KnownMember[];
}

/** A node that has never had a leader has no copy of the registry, and says when to ask again. */
function saysCutOff({ code, reason, retryAfterSeconds }: CaucusError): boolean {
  if (code === "no_leader" || reason === "no_member") return true;
  return code === "unavailable" && retryAfterSeconds !== undefined;
}

export function useOwnNode(): OwnNode {
  const { client, has } = useSession();
  const ping = useLive(
    async (_signal, before: { isHeard: boolean; atMs: number | undefined } | undefined) => {
      const sentMs = performance.now();
      // The client would try again, and the user must know at once.
      const isHeard = await fetch("/livez", {
        cache: "no-store",
        signal: AbortSignal.timeout(PING_MS_MAX),
      }).then(
        async (answer) => (await answer.text()) !== "" && answer.ok,
        // On a slow line, the ping may stand behind a large answer.
        () => isHeardSince(sentMs + PING_MS_MAX / 2),
      );
      return { isHeard, atMs: isHeard ? Date.now() : before?.atMs };
    },
    every(PING_EVERY_MS),
    [],
  );
  const { value: members = [] } = useLive(
    async (signal) => (has("gossip:read") ? await client.members({ signal }) : []),
    every(MEMBERS_EVERY_MS),
    [],
  );
  const { value: isCutOff = false } = useLive(
    (signal) =>
      client.services.ownNode({ ...PATIENTLY, signal }).then(
        ({ cutOff }) => cutOff,
        (thrown: unknown) => saysCutOff(CaucusError.from(thrown)) || Promise.reject(thrown),
      ),
    every(CONTACT_EVERY_MS),
    [],
  );
  const self = members.find(({ isSelf }) => isSelf);
  return {
    name:
      self &&
      `${self.rpcAddress === undefined ? `agent ${self.registryName ?? ""}` : `node ${self.id}`} · ${location.host}`,
    isLost: ping.value?.isHeard === false,
    isCutOff,
    heardAtMs: ping.value?.atMs,
    others: members.filter(
      ({ apiAddress, isRemoved, isSelf, role, rpcAddress, state }) =>
        // An agent knows no roles.
        (self?.rpcAddress === undefined ? rpcAddress : role) !== undefined &&
        apiAddress !== undefined &&
        !isSelf &&
        !isRemoved &&
        state !== "dead" &&
        state !== "left",
    ),
  };
}

export function NodeNotice({ node }: { readonly node: OwnNode }): VNode | null {
  const { heardAtMs, isCutOff, isLost, others } = node;
  if (!isLost && !isCutOff) return null;
  return (
    <div class={isLost ? "notice bad lost" : "notice warn lost"} role="alert">
      {isLost ? (
        <>
          <strong>This node does not respond.</strong> What you see is old
          {heardAtMs !== undefined && `, from ${moment(heardAtMs)}`}. The page goes on by itself
          when the node is back.
        </>
      ) : (
        <>
          <strong>This node hears no leader.</strong> What it shows of keys, services and nodes may
          be old, and changes fail.
        </>
      )}
      {others.length > 0 && " Or open another member:"}
      {others.map(({ apiAddress, id }) => (
        <a key={id} href={hrefAt(apiAddress)} rel="noreferrer">
          node {id}
        </a>
      ))}
    </div>
  );
}
