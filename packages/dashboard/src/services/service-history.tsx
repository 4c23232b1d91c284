/** The events of the registry, newest first, as far back as the user asks. */
import type { Client, ServiceEvent } from "@caucus/client";
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Badge, Hint, More, Panel, Show, type Tone } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useGrowing } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { moment, number } from "../parts/words.ts";
import { ANNOUNCED_ID, DEFAULT_SERVICE } from "./announced.ts";

const EVERY_MS = 5_000;
const FIRST_EVENTS = 50;
/** So many never reach the size at which a page ends early. */
const PAGE_EVENTS = 100;

const TONES: Partial<Readonly<Record<ServiceEvent["type"], Tone>>> = {
  passing: "good",
  up: "good",
  warning: "warn",
  critical: "bad",
  down: "bad",
  hidden: "bad",
};

/** One service, one node, both, or all. */
interface Subject {
  readonly service?: string | undefined;
  readonly node?: string;
}

/** Newest first. */
async function* eventsOf(
  client: Client,
  of: Subject,
  signal: AbortSignal,
): AsyncGenerator<ServiceEvent> {
  let before: number | undefined;
  do {
    const page = await client.services.history({ ...of, before, limit: PAGE_EVENTS, signal });
    yield* page;
    before = page[PAGE_EVENTS - 1]?.index;
  } while (before !== undefined);
}

interface ServiceHistoryProps {
  readonly title: string;
  readonly of: Subject;
  /** Changes when there is something new. */
  readonly news?: number | string | undefined;
  /** Leaves out the service that nodes announce by default. */
  readonly hidesDefault?: boolean;
}

export function ServiceHistory({ hidesDefault, news, of, title }: ServiceHistoryProps): VNode {
  const { client } = useSession();
  const load = async (signal: AbortSignal, limit: number) => {
    const events: ServiceEvent[] = [];
    for await (const event of eventsOf(client, of, signal)) {
      if (hidesDefault && event.id === ANNOUNCED_ID && event.service === DEFAULT_SERVICE) continue;
      if (events.length === limit) return { events, isCut: true };
      events.push(event);
    }
    return { events, isCut: false };
  };
  const live = useGrowing(FIRST_EVENTS, load, every(EVERY_MS), [of, hidesDefault]);
  const seen = useRef(news);
  useEffect(() => {
    if (seen.current !== undefined && seen.current !== news) void live.refresh();
    seen.current = news;
  }, [news]);
  return (
    <Panel title={title}>
      <Show live={live}>
        {({ events, isCut }) => (
          <>
            {events.length === 0 && (
              <Hint>
                Nothing among the events that the cluster keeps. Registrations, failures and
                removals appear here, each with its reason.
              </Hint>
            )}
            <ol class="events">
              {events.map((event) => (
                <Event key={event.index} event={event} />
              ))}
            </ol>
            {isCut && (
              <More onClick={live.more}>These are the latest {number(events.length)}.</More>
            )}
          </>
        )}
      </Show>
    </Panel>
  );
}

function Event({ event }: { readonly event: ServiceEvent }): VNode {
  return (
    <li>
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
              event.id === ANNOUNCED_ID ? `${event.service} (announced by gossip)` : event.id,
            )}{" "}
            on {visible(event.node)}
          </a>
        )}{" "}
        {event.reason !== "" && <span class="faint">· {visible(event.reason.trimEnd())}</span>}
      </span>
    </li>
  );
}
