/** One check of an instance or a node, with its notes and its output. */
import type { ServiceEvent, ServiceInstance, ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge } from "../parts/blocks.tsx";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { duration, moment } from "../parts/words.ts";
import { eventsOf } from "./service-history.tsx";
import { TONES } from "./status.tsx";

const DATE_EVERY_MS = 15_000;

interface CheckProps {
  readonly check: ServiceNode["checks"][number];
  readonly node: string;
  /** The instance with which the check is shown, if there is one. */
  readonly instance?: ServiceInstance;
}

/** The registry keeps no date with a check, but the event that recorded it quotes its beginning. */
async function dateOf(
  { id, output, status, type }: CheckProps["check"],
  instance: string | undefined,
  events: AsyncIterable<ServiceEvent>,
): Promise<number> {
  const quoted =
    type === "manual"
      ? `check ${id} was set to ${status}`
      : `check ${id} is ${status}${output && `: ${output}`}`;
  for await (const { atMs, reason, ...event } of events) {
    if (event.id !== instance) continue;
    if (reason.startsWith(`check ${id} `)) return quoted.startsWith(reason) ? atMs : 0;
    if (event.type === "registered") break;
  }
  return 0;
}

export function Check({ check, instance, node }: CheckProps): VNode {
  const { client } = useSession();
  const { id, intervalMs, name, notes, ofNode, output, status, target, type } = check;
  const owner = ofNode ? undefined : instance;
  const { value: atMs = 0 } = useLive(
    (signal) =>
      dateOf(check, owner?.id, eventsOf(client, { node, service: owner?.service }, signal)),
    every(DATE_EVERY_MS),
    [node, owner?.id, id, status, output],
  );
  const isRun = type !== "manual";
  return (
    <article class="check">
      <header>
        <Badge tone={TONES[status]}>{status}</Badge>
        <h3>{visible(name)}</h3>
        <span class="faint">
          {ofNode && "of the node · "}
          {type === "ttl" && target === ""
            ? `needs a heartbeat every ${duration(intervalMs)}`
            : isRun
              ? visible(
                  `${type === "http" || type === "ttl" ? "" : `${type} `}${target}, every ${duration(intervalMs)}`,
                )
              : "set by hand"}
          {atMs > 0 && ` · ${isRun ? `${status} since` : "at"} ${moment(atMs)}`}
        </span>
      </header>
      {notes !== "" && <p class="notes">{visible(notes, "block")}</p>}
      {output !== "" && isRun && (
        <p class="faint">
          Output from when it became {status}. For the latest, ask {visible(node)} for{" "}
          <code>/v1/agent/checks</code>.
        </p>
      )}
      {output !== "" && <pre>{visible(output, "block")}</pre>}
    </article>
  );
}
