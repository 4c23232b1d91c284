/** The services, beside the instances and the history of the one that is chosen. */
import type { Client, ServiceInstance, ServiceSummary } from "@caucus/client";
import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { Hint, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, type Live, pause, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted, number } from "../parts/words.ts";
import { ANNOUNCED_ID, DEFAULT_SERVICE } from "./announced.ts";
import { InstanceView } from "./instance-view.tsx";
import { hasText, matching, withAllTags } from "./search.ts";
import { ServiceHistory, useHistory } from "./service-history.tsx";
import { addressText, Counts, InstanceBadge, STATUSES, Tags } from "./status.tsx";

const EVERY_MS = 2_000;
/** Instances are read when the index of their service rises. Only being cut off does not show in that. */
const INSTANCES_EVERY_MS = 30_000;

function useServices(find: string): Live<readonly ServiceSummary[]> {
  const { client } = useSession();
  return useLive<readonly ServiceSummary[]>(
    async (signal, before) => {
      const listed = await client.services.list({ signal });
      return find === "" ? listed : await withAllTags(client, listed, before, signal);
    },
    every(EVERY_MS),
    [find === ""],
  );
}

export function ServicesPage({ query }: Route): VNode {
  const find = query.get("find") ?? "";
  const live = useServices(find);
  const shown = (live.value ?? [])
    .filter(({ name, tags }) => hasText([name, ...tags], find))
    .sort((a, b) => Number(b.critical > 0) - Number(a.critical > 0));
  // A service that was found by a tag opens with the instances that have it.
  const matchIn = (name: string): string => (hasText([name], find) ? "" : find);
  const service = query.get("service") ?? (find === "" ? undefined : shown[0]?.name);
  const match = query.has("service") ? (query.get("match") ?? "") : matchIn(service ?? "");
  const isChosen = ({ name }: ServiceSummary): boolean =>
    name.toLowerCase() === service?.toLowerCase();
  const { index } = live.value?.find(isChosen) ?? {};
  return (
    <div class="split">
      <Panel title="Services">
        <Search
          label="Name or tag"
          value={find}
          onSearch={(text) => go("services", text === "" ? { service } : { find: text })}
        />
        <Show live={live}>
          {(all) => {
            if (all.length === 0)
              return (
                <Hint>
                  There is no service that you may discover. Whoever may register adds one with{" "}
                  <code>caucus service register web --port 8080</code>.
                </Hint>
              );
            if (shown.length === 0) return <Hint>No service has such a name or tag.</Hint>;
            return (
              <>
                <LongList label="Services" items={shown} keyOf={({ name }) => name}>
                  {(each) => (
                    <a
                      class="row"
                      href={hrefOf("services", {
                        find,
                        service: each.name,
                        match: matchIn(each.name),
                      })}
                      aria-current={isChosen(each) ? "true" : undefined}
                    >
                      <span class="name">{visible(each.name)}</span>
                      <Counts of={each} />
                    </a>
                  )}
                </LongList>
                <footer>{counted(shown.length, "service")}</footer>
              </>
            );
          }}
        </Show>
      </Panel>
      <div class="stack">
        {service === undefined ? (
          <WholeHistory services={live.value ?? []} />
        ) : (
          <Service
            key={service}
            name={service}
            index={index}
            find={find}
            match={match}
            chosen={query.get("instance")}
          />
        )}
      </div>
    </div>
  );
}

function WholeHistory({ services }: { readonly services: readonly ServiceSummary[] }): VNode {
  const live = useHistory();
  const hasDefault = services.some(({ name }) => name === DEFAULT_SERVICE);
  const value = live.value?.filter(
    ({ id, service }) => hasDefault || id !== ANNOUNCED_ID || service !== DEFAULT_SERVICE,
  );
  return <ServiceHistory title="What has happened" live={value ? { ...live, value } : live} />;
}

interface ServiceProps {
  readonly name: string;
  readonly index: number | undefined;
  readonly find: string;
  /** Only instances with this text are listed. */
  readonly match: string;
  readonly chosen: string | null;
}

function pathOf({ id, node }: ServiceInstance): string {
  return `${node}/${id}`;
}

function useInstances(
  service: string,
  index: number | undefined,
): Live<Awaited<ReturnType<Client["services"]["show"]>>> {
  const { client } = useSession();
  const listed = useRef(index);
  listed.current = index;
  return useLive(
    (signal) => client.services.show(service, { signal }),
    async (signal, shown) => {
      const isNews = (): boolean =>
        listed.current === undefined ? shown.instances.length > 0 : listed.current > shown.index;
      const endMs = performance.now() + INSTANCES_EVERY_MS;
      do await pause(EVERY_MS / 4, signal);
      while (!signal.aborted && !isNews() && performance.now() < endMs);
    },
    [service],
  );
}

function Service({ chosen, find, index, match, name: service }: ServiceProps): VNode {
  const live = useInstances(service, index);
  const { value } = live;
  const history = useHistory({ service }, value?.index);
  const instances = useMemo(
    () =>
      STATUSES.flatMap((status) => value?.instances.filter((each) => each.status === status) ?? []),
    [value],
  );
  const shown = useMemo(() => matching(instances, match), [instances, match]);
  const instance = chosen === null ? shown[0] : instances.find((each) => pathOf(each) === chosen);
  const others = instances.filter((each) => each !== instance && each.status !== "critical").length;
  return (
    <>
      <Panel title={visible(service)} actions={value && <Counts of={value} />}>
        <Search
          label="Id, node, address or tag"
          value={match}
          onSearch={(text) => go("services", { find, service, match: text })}
        />
        <Show live={live}>
          {({ cutOff }) => (
            <div class="short">
              {cutOff && (
                <p class="notice warn">
                  This node hears no leader, so its copy of the registry may be old.
                </p>
              )}
              {instances.length === 0 && (
                <Hint>It has no instances. The history says why the last one left.</Hint>
              )}
              <LongList key={match} label="Instances" items={shown} keyOf={pathOf}>
                {(each) => (
                  <a
                    class="row instance"
                    href={hrefOf("services", { find, service, match, instance: pathOf(each) })}
                    aria-current={each === instance ? "true" : undefined}
                  >
                    <span class="name">{visible(each.id)}</span>
                    <span class="faint">{visible(each.node)}</span>
                    <span class="code faint">{visible(addressText(each))}</span>
                    <Tags tags={each.tags} />
                    <InstanceBadge instance={each} />
                  </a>
                )}
              </LongList>
              {match !== "" && (
                <footer>
                  {number(shown.length)} of {counted(instances.length, "instance")}
                </footer>
              )}
            </div>
          )}
        </Show>
      </Panel>
      {instance && (
        <InstanceView
          key={pathOf(instance)}
          instance={instance}
          others={others}
          events={history.value ?? []}
          onChange={live.refresh}
        />
      )}
      <ServiceHistory title="History" live={history} />
    </>
  );
}
