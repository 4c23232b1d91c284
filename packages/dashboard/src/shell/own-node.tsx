/** Whether the node that has served this page still answers, and where to go if it does not. */
import type { KnownMember } from "@caucus/client";
import type { VNode } from "preact";
import { hrefAt } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { moment } from "../parts/words.ts";

const PING_EVERY_MS = 1_000;
const PING_MS_MAX = 2_000;
const MEMBERS_EVERY_MS = 10_000;

export interface OwnNode {
  readonly name: string | undefined;
  readonly isLost: boolean;
  readonly heardAtMs: number | undefined;
  readonly others: readonly KnownMember[];
}

export function useOwnNode(): OwnNode {
  const { client, rights } = useSession();
  const ping = useLive(
    async (_signal, before: { isHeard: boolean; atMs: number | undefined } | undefined) => {
      // The client would try again, and the user must know at once.
      const isHeard = await fetch("/livez", {
        cache: "no-store",
        signal: AbortSignal.timeout(PING_MS_MAX),
      }).then(
        async (answer) => (await answer.text()) !== "" && answer.ok,
        () => false,
      );
      return { isHeard, atMs: isHeard ? Date.now() : before?.atMs };
    },
    every(PING_EVERY_MS),
    [],
  );
  const { value: members = [] } = useLive(
    async (signal) => (rights.has("gossip:read") ? await client.members({ signal }) : []),
    every(MEMBERS_EVERY_MS),
    [],
  );
  const self = members.find(({ isSelf }) => isSelf);
  return {
    name:
      self &&
      `${self.rpcAddress === undefined ? `agent ${self.registryName ?? ""}` : `node ${self.id}`} · ${location.host}`,
    isLost: ping.value?.isHeard === false,
    heardAtMs: ping.value?.atMs,
    others: members.filter(
      ({ apiAddress, isSelf, role }) => !isSelf && role !== undefined && apiAddress !== undefined,
    ),
  };
}

export function LostNotice({ node: { heardAtMs, others } }: { readonly node: OwnNode }): VNode {
  return (
    <div class="notice bad lost" role="alert">
      <strong>This node does not respond.</strong> What you see is old
      {heardAtMs !== undefined && `, from ${moment(heardAtMs)}`}. The page goes on by itself when
      the node is back.
      {others.length > 0 && " Or open another member:"}
      {others.map(({ apiAddress, id }) => (
        <a key={id} href={hrefAt(apiAddress)} rel="noreferrer">
          node {id}
        </a>
      ))}
    </div>
  );
}
