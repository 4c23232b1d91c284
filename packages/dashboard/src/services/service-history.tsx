import type { ServiceEvent } from "@caucus/client";
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Badge, Hint, Panel, Show, type Tone } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, type Live, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { moment } from "../parts/words.ts";
import { ANNOUNCED_ID } from "./announced.ts";

const EVERY_MS = 5_000;
const EVENTS_MAX = 50;

const TONES: Partial<Readonly<Record<ServiceEvent["type"], Tone>>> = {
  passing: "good",
  up: "good",
  warning: "warn",
  critical: "bad",
  down: "bad",
  hidden: "bad",
};

/** Of one service, of one node, or of all. `news` changes when there is something new. */
export function useHistory(
  of: { readonly service?: string; readonly node?: string } = {},
  news?: number | string,
): Live<readonly ServiceEvent[]> {
  const { client } = useSession();
  const live = useLive(
    (signal) => client.services.history({ ...of, limit: EVENTS_MAX, signal }),
    every(EVERY_MS),
    [of],
  );
  const seen = useRef(news);
  useEffect(() => {
    if (seen.current !== undefined && seen.current !== news) live.refresh();
    seen.current = news;
  }, [news]);
  return live;
}

interface ServiceHistoryProps {
  readonly title: string;
  readonly live: Live<readonly ServiceEvent[]>;
}

export function ServiceHistory({ live, title }: ServiceHistoryProps): VNode {
  return (
    <Panel title={title}>
      <Show live={live}>
        {(events) => (
          <>
            {events.length === 0 && (
              <Hint>
                Nothing yet. Registrations, failures and removals appear here, each with its reason.
              </Hint>
            )}
            <ol class="events">
              {events.map((event) => (
                <li key={event.index}>
                  <time>{event.atMs === 0 ? "" : moment(event.atMs)}</time>
                  <span class="kind">
                    <Badge tone={TONES[event.type] ?? "quiet"}>{event.type}</Badge>
                  </span>
                  <span>
                    {event.id === undefined ? (
                      <a href={hrefOf("nodes", { node: event.node })}>node {visible(event.node)}</a>
                    ) : (
                      <a
                        href={hrefOf("services", {
                          service: event.service,
                          instance: `${event.node}/${event.id}`,
                        })}
                      >
                        {visible(
                          event.id === ANNOUNCED_ID
                            ? `${event.service} (announced by gossip)`
                            : event.id,
                        )}{" "}
                        on {visible(event.node)}
                      </a>
                    )}{" "}
                    {event.reason !== "" && (
                      <span class="faint">· {visible(event.reason.trimEnd())}</span>
                    )}
                  </span>
                </li>
              ))}
            </ol>
          </>
        )}
      </Show>
    </Panel>
  );
}
