/** One search for all that has a name or an address. */
import type { VNode } from "preact";
import { findLease, LeaseView } from "../leases/lease-view.tsx";
import { Locks } from "../leases/lock-list.tsx";
import { Nodes } from "../nodes/nodes-page.tsx";
import { Failure, Hint, More, Panel, Search, Show } from "../parts/blocks.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useGrowing, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { Instances, readService } from "../services/instances.tsx";
import { isNodeFound, matching } from "../services/search.ts";
import { Services } from "../services/services-page.tsx";
import type { Listed } from "../services/status.tsx";

const EVERY_MS = 5_000;
/** The instances of each service take a request. */
const FIRST_SERVICES = 10;

export function FindPage({ query }: Route): VNode {
  const text = query.get("text") ?? "";
  return (
    <>
      <Panel title="Find">
        <Search
          label="Service, instance, address, tag, node, lock or lease"
          value={text}
          onSearch={(given) => go("find", { text: given })}
        />
        {text !== "" && (
          <footer>
            <a href={hrefOf("keys", { prefix: text })}>Keys that begin with {visible(text)}</a>
          </footer>
        )}
      </Panel>
      {text !== "" && <Found key={text} text={text} />}
    </>
  );
}

function Found({ text }: { readonly text: string }): VNode {
  const { client } = useSession();
  const load = async (signal: AbortSignal, limit: number) => {
    const services = await client.services.list({ search: text, hidden: true, signal });
    const all: (readonly Listed[])[] = [];
    for (const { name } of services.slice(0, limit))
      all.push((await readService(client, name, signal)).instances);
    return { services, searched: all.length, instances: matching(all.flat(), text) };
  };
  const found = useGrowing(FIRST_SERVICES, load, every(EVERY_MS), []);
  const nodes = useLive(
    async (signal) =>
      (await client.services.nodes({ signal })).filter((each) => isNodeFound(each, text)),
    every(EVERY_MS),
    [],
  );
  const { error, value: lease } = useLive(
    () => findLease(client, text),
    () => new Promise(() => {}),
    [],
  );
  const none = <Hint>None that you may discover.</Hint>;
  return (
    <>
      {lease !== undefined && <LeaseView text={lease} />}
      {error && (
        <Panel title="Leases">
          <Failure error={error} />
        </Panel>
      )}
      <Panel title="Instances">
        <Show live={found}>
          {({ instances, searched, services }) => (
            <>
              {instances.length > 0 ? (
                <Instances instances={instances} beside="service" />
              ) : (
                searched === services.length && none
              )}
              {searched < services.length && (
                <More onClick={found.more}>
                  These are of the first {searched} of {counted(services.length, "service")}.
                </More>
              )}
            </>
          )}
        </Show>
      </Panel>
      <div class="halves short">
        <Panel title="Services">
          <Show live={found}>
            {({ services }) =>
              services.length > 0 ? <Services services={services} find={text} /> : none
            }
          </Show>
        </Panel>
        <Panel title="Nodes">
          <Show live={nodes}>
            {(all) => (all.length > 0 ? <Nodes nodes={all} find={text} /> : none)}
          </Show>
        </Panel>
      </div>
      <Panel title="Locks">
        <Locks find={text} place={{ find: text }} />
      </Panel>
    </>
  );
}
