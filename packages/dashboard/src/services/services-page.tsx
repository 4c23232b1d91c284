/** The services, beside the instances and the history of the one that is chosen. */
import type { ServiceInstance, ServiceSummary } from "@caucus/client";
import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { Hint, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, pause, useLive } from "../parts/use-live.ts";
import { counted, visible } from "../parts/words.ts";
import { InstanceView } from "./instance-view.tsx";
import { ServiceHistory } from "./service-history.tsx";
import { addressText, Counts, InstanceBadge, STATUSES, Tags } from "./status.tsx";

const EVERY_MS = 2_000;
/** Instances are read when the index of their service rises. Only being cut off does not show in that. */
const INSTANCES_EVERY_MS = 30_000;

export function ServicesPage({ query }: Route): VNode {
  const { client } = useSession();
  const [find, service] = [query.get("find") ?? "", query.get("service")];
  const live = useLive((signal) => client.services.list({ signal }), every(EVERY_MS), []);
  const matches = ({ name, tags }: ServiceSummary): boolean =>
    [name, ...tags].some((text) => text.toLowerCase().includes(find.toLowerCase()));
  const isChosen = ({ name }: ServiceSummary): boolean =>
    name.toLowerCase() === service?.toLowerCase();
  const { index } = live.value?.find(isChosen) ?? {};
  return (
    <div class="split">
      <Panel title="Services">
        <Search
          label="Name or tag"
          value={find}
          onSearch={(text) => go("services", { find: text, service: service ?? "" })}
        />
        <Show live={live}>
          {(all) => {
            const shown = all
              .filter(matches)
              .sort((a, b) => Number(b.critical > 0) - Number(a.critical > 0));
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
                      href={hrefOf("services", { find, service: each.name })}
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
        {service === null ? (
          <ServiceHistory />
        ) : (
          <Service
            key={service}
            name={service}
            index={index}
            find={find}
            chosen={query.get("instance")}
          />
        )}
      </div>
    </div>
  );
}

interface ServiceProps {
  readonly name: string;
  readonly index: number | undefined;
  readonly find: string;
  readonly chosen: string | null;
}

function pathOf({ id, node }: ServiceInstance): string {
  return `${node}/${id}`;
}

function Service({ chosen, find, index, name: service }: ServiceProps): VNode {
  const { client } = useSession();
  const listed = useRef(index);
  listed.current = index;
  const live = useLive(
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
  const { value } = live;
  const instances = useMemo(
    () =>
      STATUSES.flatMap((status) => value?.instances.filter((each) => each.status === status) ?? []),
    [value],
  );
  const instance =
    chosen === null ? instances[0] : instances.find((each) => pathOf(each) === chosen);
  const others = instances.filter((each) => each !== instance && each.status !== "critical").length;
  return (
    <>
      <Panel title={visible(service)} actions={value && <Counts of={value} />}>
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
              <LongList label="Instances" items={instances} keyOf={pathOf}>
                {(each) => (
                  <a
                    class="row instance"
                    href={hrefOf("services", { find, service, instance: pathOf(each) })}
                    aria-current={each === instance ? "true" : undefined}
                  >
                    <span class="name">{visible(each.id)}</span>
                    <span class="faint">{each.node}</span>
                    <span class="code faint">{addressText(each)}</span>
                    <Tags tags={each.tags} />
                    <InstanceBadge instance={each} />
                  </a>
                )}
              </LongList>
            </div>
          )}
        </Show>
      </Panel>
      {instance && (
        <InstanceView
          key={pathOf(instance)}
          instance={instance}
          others={others}
          onChange={live.refresh}
        />
      )}
      <ServiceHistory service={service} index={value?.index} />
    </>
  );
}
