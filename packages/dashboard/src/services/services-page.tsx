/** The services, beside the instances and the history of the one that is chosen. */
import type { FoundService, ServiceSummary } from "@caucus/client";
import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { Hint, Name, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, type Live, pause, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, number } from "../parts/words.ts";
import { DEFAULT_SERVICE } from "./announced.ts";
import { InstanceView } from "./instance-view.tsx";
import { Instances, listedName, pathOf, readService, type WholeService } from "./instances.tsx";
import { hasExactly, hasText, matching } from "./search.ts";
import { ServiceHistory } from "./service-history.tsx";
import { Counts } from "./status.tsx";

const EVERY_MS = 2_000;

export function ServicesPage({ query }: Route): VNode {
  const { client } = useSession();
  const [find, service] = [query.get("find") ?? "", query.get("service") ?? undefined];
  const live = useLive(
    (signal) => client.services.list({ search: find || undefined, hidden: true, signal }),
    every(EVERY_MS),
    [find],
  );
  const chosen = live.value?.find(({ name }) => name === listedName(service ?? ""));
  return (
    <div class="split">
      <Panel title="Services">
        <Search
          label="Name, instance, address or tag"
          value={find}
          onSearch={(text) => go("services", text === "" ? { service } : { find: text })}
        />
        <Show live={live}>
          {(services) => {
            if (services.length > 0)
              return <Services services={services} find={find} chosen={chosen?.name} />;
            if (find !== "") return <Hint>No service that you may discover has this text.</Hint>;
            return (
              <Hint>
                There is no service that you may discover. Whoever may register adds one with{" "}
                <code>caucus service register web --port 8080</code>.
              </Hint>
            );
          }}
        </Show>
      </Panel>
      <div class="stack">
        {service === undefined ? (
          <ServiceHistory
            title="What has happened"
            of={{}}
            hidesDefault={!live.value?.some(({ name }) => name === DEFAULT_SERVICE)}
          />
        ) : (
          <Service
            key={service}
            name={service}
            index={chosen?.index}
            find={find}
            match={query.get("match") ?? ""}
            chosen={query.get("instance") ?? undefined}
          />
        )}
      </div>
    </div>
  );
}

function troubleOf({ critical, hidden = 0, warning }: ServiceSummary): number {
  return critical + hidden > 0 ? 2 : Number(warning > 0);
}

interface ServicesProps {
  readonly services: readonly FoundService[];
  readonly find: string;
  readonly chosen?: string | undefined;
}

export function Services({ chosen, find, services }: ServicesProps): VNode {
  const rankOf = ({ exact, name }: FoundService): number =>
    exact ? 1 + Number(hasExactly([name], find)) : 0;
  const sorted = services.toSorted((a, b) => rankOf(b) - rankOf(a) || troubleOf(b) - troubleOf(a));
  return (
    <>
      <LongList label="Services" items={sorted} keyOf={({ name }) => name} chosen={chosen}>
        {(each) => (
          <a
            class="row"
            // A service that was found by its instances opens with only those.
            href={hrefOf("services", {
              find,
              service: each.name,
              match: hasText([each.name], find) ? "" : find,
            })}
            aria-current={each.name === chosen ? "true" : undefined}
          >
            <Name text={each.name} />
            <Counts of={each} />
          </a>
        )}
      </LongList>
      <footer>{counted(services.length, "service")}</footer>
    </>
  );
}

interface ServiceProps {
  readonly name: string;
  /** Undefined if the list does not have the service. */
  readonly index: number | undefined;
  readonly find: string;
  /** Only instances with this text are listed. */
  readonly match: string;
  readonly chosen: string | undefined;
}

/** A service may have very many instances, so they are read again only once its index has risen. */
function useService(name: string, index: number | undefined): Live<WholeService> {
  const { client } = useSession();
  const listed = useRef(index);
  listed.current = index;
  return useLive(
    (signal) => readService(client, name, signal),
    async (signal, shown) => {
      do await pause(listed.current === undefined ? EVERY_MS : EVERY_MS / 4, signal);
      while (!signal.aborted && listed.current !== undefined && listed.current <= shown.index);
    },
    [name],
  );
}

function Service({ chosen, find, index, match, name: service }: ServiceProps): VNode {
  const live = useService(service, index);
  const { value } = live;
  const instances = value?.instances ?? [];
  const shown = useMemo(() => matching(instances, match), [value, match]);
  const instance = instances.find((each) => pathOf(each) === chosen);
  return (
    <>
      <Panel
        title={visible(service)}
        actions={value && <Counts of={value} />}
        isWanted={value !== undefined && chosen === undefined}
      >
        <Search
          label="Id, node, address or tag"
          value={match}
          onSearch={(text) => go("services", { find, service, match: text })}
        />
        <Show live={live}>
          {() =>
            instances.length === 0 ? (
              <Hint>It has no instances. If it had some, the history says why they left.</Hint>
            ) : (
              <>
                <Instances
                  key={match}
                  instances={shown}
                  beside="node"
                  chosen={chosen}
                  place={{ find, service, match }}
                />
                <footer>
                  {match !== "" && `${number(shown.length)} of `}
                  {counted(instances.length, "instance")}
                  {chosen === undefined && shown.length > 0 && ". Choose one to see its checks."}
                </footer>
              </>
            )
          }
        </Show>
      </Panel>
      {instance && <InstanceView key={chosen} instance={instance} live={live} />}
      {chosen !== undefined && value && !instance && (
        <Panel
          title={
            <>
              Instance <span class="code">{visible(chosen)}</span>
            </>
          }
          isWanted
        >
          <Hint>This instance is not registered. If it was, the history says why it left.</Hint>
        </Panel>
      )}
      <ServiceHistory title="History" of={{ service }} news={value?.index} />
    </>
  );
}
