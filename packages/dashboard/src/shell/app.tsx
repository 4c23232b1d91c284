/** The frame around the pages: who is signed in, where they are, and whether the node answers. */

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ClusterPage } from "../cluster/cluster-page.tsx";
import { KeysPage } from "../keys/keys-page.tsx";
import { LeasesPage } from "../leases/leases-page.tsx";
import { LoadPage } from "../load/load-page.tsx";
import { NodesPage } from "../nodes/nodes-page.tsx";
import { OperationsPage } from "../operations/operations-page.tsx";
import { Hint } from "../parts/blocks.tsx";
import { hrefOf, type Route, useRoute } from "../parts/route.ts";
import { openSession, SESSION, type Session, useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { ServicesPage } from "../services/services-page.tsx";
import { LostNotice, useOwnNode } from "./own-node.tsx";
import { SignIn } from "./sign-in.tsx";

const PAGES: ReadonlyMap<
  string,
  { readonly title: string; readonly Page: (route: Route) => VNode }
> = new Map([
  ["cluster", { title: "Cluster", Page: ClusterPage }],
  ["keys", { title: "Keys", Page: KeysPage }],
  ["services", { title: "Services", Page: ServicesPage }],
  ["nodes", { title: "Nodes", Page: NodesPage }],
  ["leases", { title: "Leases and locks", Page: LeasesPage }],
  ["load", { title: "Load", Page: LoadPage }],
  ["operations", { title: "Operations", Page: OperationsPage }],
]);

export function App({ needsToken }: { readonly needsToken: boolean }): VNode | null {
  const [session, setSession] = useState<Session>();
  const [whyEnded, setWhyEnded] = useState<string>();
  const end = (why: string): void => {
    setSession(undefined);
    setWhyEnded(why);
  };
  const open = async (token?: string): Promise<void> => setSession(await openSession(token, end));
  useEffect(() => void (needsToken || open()), []);
  if (session === undefined)
    return needsToken || whyEnded !== undefined ? <SignIn open={open} whyEnded={whyEnded} /> : null;
  return (
    <SESSION.Provider value={session}>
      <Frame />
    </SESSION.Provider>
  );
}

function Frame(): VNode {
  const { end, rights, user } = useSession();
  const [route, node] = [useRoute(), useOwnNode()];
  const chosen = route.page || (rights.has("cluster:view") ? "cluster" : "keys");
  const { Page, title = "No such page" } = PAGES.get(chosen) ?? {};
  const mayOperate = rights.has("cluster:operate") || rights.has("backup");
  useEffect(() => {
    document.title = `${title} · Caucus`;
  }, [title]);
  return (
    <>
      <header class="top">
        <span class="brand">
          <img src="icon.svg" alt="" width="24" height="24" />
          Caucus
        </span>
        <nav class="tabs" aria-label="Pages">
          {[...PAGES]
            .filter(([page]) => page !== "operations" || mayOperate)
            .map(([page, each]) => (
              <a key={page} href={hrefOf(page)} aria-current={page === chosen ? "page" : undefined}>
                {each.title}
              </a>
            ))}
        </nav>
        <div class="who">
          <span>{node.name ?? location.host}</span>
          <a href="/docs/">API</a>
          {user !== undefined && (
            <button type="button" onClick={() => end("")}>
              Sign out {visible(user)}
            </button>
          )}
        </div>
      </header>
      <main class={node.isLost ? "old" : undefined}>
        <h1 class="unseen">{title}</h1>
        {node.isLost && <LostNotice node={node} />}
        {Page ? <Page {...route} /> : <Hint>There is no such page. Choose one at the top.</Hint>}
      </main>
    </>
  );
}
