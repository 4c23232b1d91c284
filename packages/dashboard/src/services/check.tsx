/** One check of an instance or a node, with its notes and its output. */
import type { ServiceEvent, ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge } from "../parts/blocks.tsx";
import { visible } from "../parts/visible.tsx";
import { duration, moment } from "../parts/words.ts";
import { TONES } from "./status.tsx";

interface CheckProps {
  readonly check: ServiceNode["checks"][number];
  readonly node: string;
  /** The id of the instance with which the check is shown, if there is one. */
  readonly instance?: string;
  /** The latest ones, newest first. */
  readonly events: readonly ServiceEvent[];
}

export function Check({ check, events, instance, node }: CheckProps): VNode {
  const { id, intervalMs, name, notes, ofNode, output, status, target, type } = check;
  // The registry keeps no date with an output, but the event that recorded it quotes it.
  const { atMs = 0 } =
    events.find(
      (event) =>
        event.node === node &&
        event.id === (ofNode ? undefined : instance) &&
        event.reason === `check ${id} is ${status}: ${output}`,
    ) ?? {};
  return (
    <article class="check">
      <header>
        <Badge tone={TONES[status]}>{status}</Badge>
        <h3>{visible(name)}</h3>
        <span class="faint">
          {ofNode && "of the node · "}
          {type === "ttl"
            ? `needs a heartbeat every ${duration(intervalMs)}`
            : type === "manual"
              ? "set by hand"
              : visible(
                  `${type === "http" ? "" : `${type} `}${target}, every ${duration(intervalMs)}`,
                )}
        </span>
      </header>
      {notes !== "" && <p class="notes">{visible(notes, "block")}</p>}
      {output !== "" && type !== "manual" && (
        <p class="faint">
          Output from {atMs > 0 && `${moment(atMs)}, `}when it became {status}. For the latest, ask{" "}
          {visible(node)} for <code>/v1/agent/checks</code>.
        </p>
      )}
      {output !== "" && <pre>{visible(output, "block")}</pre>}
    </article>
  );
}
