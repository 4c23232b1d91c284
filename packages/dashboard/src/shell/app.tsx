/** The frame around the pages: who is signed in, where they are, and whether the node answers. */

import type { Client, Identity } from "@caucus/client";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { ClusterPage } from "../cluster/cluster-page.tsx";
import { FindPage } from "../find/find-page.tsx";
import { draftsOf, forgetDraft } from "../keys/drafts.ts";
import { KeysPage } from "../keys/keys-page.tsx";
import { Unsaved } from "../keys/unsaved.tsx";
import { LeasesPage } from "../leases/leases-page.tsx";
import { LoadPage } from "../load/load-page.tsx";
import { NodesPage } from "../nodes/nodes-page.tsx";
import { OperationsPage } from "../operations/operations-page.tsx";
import { Hint } from "../parts/blocks.tsx";
import { Dialogs } from "../parts/confirm.tsx";
import { hrefOf, type Route, useRoute } from "../parts/route.ts";
import {
  type Access,
  accessOf,
  connect,
  NEEDS_TOKEN,
  PATIENTLY,
  SESSION,
  useSession,
} from "../parts/session.ts";
import { every, pause, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { ServicesPage } from "../services/services-page.tsx";
import { NodeNotice, useOwnNode } from "./own-node.tsx";
import { SignIn } from "./sign-in.tsx";

const IDENTITY_EVERY_MS = 3_000;

interface Tab {
  readonly title: string;
  readonly Page: (route: Route) => VNode;
  /** Default: to everybody. */
  readonly isOffered?: (access: Access) => boolean;
}

const PAGES: ReadonlyMap<string, Tab> = new Map<string, Tab>([
  ["cluster", { title: "Cluster", Page: ClusterPage, isOffered: ({ has }) => has("cluster:view") }],
  ["keys", { title: "Keys", Page: KeysPage }],
  ["services", { title: "Services", Page: ServicesPage }],
  ["nodes", { title: "Nodes", Page: NodesPage }],
  ["leases", { title: "Leases and locks", Page: LeasesPage }],
  [
    "load",
    {
      title: "Load",
      Page: LoadPage,
      isOffered: ({ has, readable }) =>
        has("cluster:operate") || readable.some(({ prefix }) => prefix !== undefined),
    },
  ],
  [
    "operations",
    {
      title: "Operations",
      Page: OperationsPage,
      isOffered: ({ has }) => has("cluster:operate") || has("backup"),
    },
  ],
  ["find", { title: "Find", Page: FindPage }],
]);

export function App(): VNode {
  const [client, setClient] = useState<Client | undefined>(() =>
    NEEDS_TOKEN ? undefined : connect(),
  );
  const [identity, setIdentity] = useState<Partial<Identity>>({});
  const [whyEnded, setWhyEnded] = useState<string>();
  const signedIn = useRef<AbortController>(null);
  const end = (why: string): void => {
    signedIn.current?.abort();
    setClient(undefined);
    setWhyEnded(why);
  };
  const open = async (token: string): Promise<void> => {
    signedIn.current = new AbortController();
    const opened = connect(token, signedIn.current.signal);
    setIdentity(await opened.auth.whoami(PATIENTLY));
    setClient(opened);
  };
  // Every view reads anew when this object changes.
  const session = useMemo(
    () => client && { ...accessOf(identity), client, end },
    [client, JSON.stringify(identity)],
  );
  if (session === undefined) return <SignIn open={open} whyEnded={whyEnded} />;
  return (
    <SESSION.Provider value={session}>
      {session.user !== undefined && <FollowIdentity onChange={setIdentity} />}
      <Frame />
    </SESSION.Provider>
  );
}

/** Notices on every page when the rights change, and when the token ends. */
function FollowIdentity({ onChange }: { readonly onChange: (identity: Identity) => void }): null {
  const { client } = useSession();
  const ask = (signal: AbortSignal) => client.auth.whoami({ ...PATIENTLY, signal }).then(onChange);
  useLive((signal) => pause(IDENTITY_EVERY_MS, signal).then(() => ask(signal)), every(0), []);
  return null;
}

function Frame(): VNode {
  const session = useSession();
  const [route, node] = [useRoute(), useOwnNode()];
  const tabs = [...PAGES].filter(([, { isOffered }]) => isOffered?.(session) ?? true);
  const [start] = useState(tabs[0]?.[0] ?? "");
  const chosen = route.page || start;
  const { Page, title = "No such page" } = PAGES.get(chosen) ?? {};
  useEffect(() => {
    document.title = `${title} · Caucus`;
  }, [title]);
  // These two pages tell how the cluster is, which a node that is cut off still knows.
  const isOld = node.isLost || (node.isCutOff && chosen !== "cluster" && chosen !== "operations");
  return (
    <>
      <header class="top">
        <span class="brand">
          <img src="icon.svg" alt="" width="24" height="24" />
          Caucus
        </span>
        <nav class="tabs" aria-label="Pages">
          {tabs.map(([page, each]) => (
            <a key={page} href={hrefOf(page)} aria-current={page === chosen ? "page" : undefined}>
              {each.title}
            </a>
          ))}
        </nav>
        <div class="who">
          <span>{node.name ?? location.host}</span>
          <a href="/docs/" target="_blank" rel="noopener">
            API
          </a>
          <SignOut />
        </div>
      </header>
      <main class={isOld ? "old" : undefined}>
        <h1 class="unseen">{title}</h1>
        <NodeNotice node={node} />
        <Unsaved />
        <Dialogs>
          {Page ? <Page {...route} /> : <Hint>There is no such page. Choose one at the top.</Hint>}
        </Dialogs>
      </main>
    </>
  );
}

function SignOut(): VNode | null {
  const { end, user } = useSession();
  if (user === undefined) return null;
  const signOut = (): void => {
    const drafts = draftsOf(user);
    if (
      drafts.length > 0 &&
      !confirm(`Discard your unsaved text of ${counted(drafts.length, "key")}?`)
    )
      return;
    for (const draft of drafts) forgetDraft(draft);
    location.replace("#/");
    end("");
  };
  return (
    <button type="button" onClick={signOut}>
      Sign out {visible(user)}
    </button>
  );
}
