/** One check of an instance or a node, with its notes and its output. */
import type { ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge } from "../parts/blocks.tsx";
import { visible } from "../parts/visible.tsx";
import { duration, moment } from "../parts/words.ts";
import { TONES } from "./status.tsx";

interface CheckProps {
  readonly check: ServiceNode["checks"][number];
  readonly node: string;
  /** Nobody runs the check then, so its status is only the last one that is known. */
  readonly isNodeDown: boolean;
}

export function Check({ check, isNodeDown, node }: CheckProps): VNode {
  const { id, intervalMs, name, notes, ofNode, output, sinceMs, status, target, type } = check;
  const isRun = type !== "manual";
  return (
    <article class="check">
      <header>
        {isNodeDown ? (
          <Badge tone="quiet">was {status}</Badge>
        ) : (
          <Badge tone={TONES[status]}>{status}</Badge>
        )}
        <h3>{visible(name)}</h3>
        <span class="faint">
          {/* The history names a check by its id. */}
          {id !== name && visible(`${id} · `)}
          {ofNode && "of the node · "}
          {type === "ttl" && target === ""
            ? `needs a heartbeat every ${duration(intervalMs)}`
            : isRun
              ? visible(
                  `${type === "http" || type === "ttl" ? "" : `${type} `}${target}, every ${duration(intervalMs)}`,
                )
              : "set by hand"}
          {sinceMs !== undefined &&
            ` · ${status} ${isNodeDown ? "from" : "since"} ${moment(sinceMs)}`}
          {isNodeDown && " · its node is down"}
        </span>
      </header>
      {notes !== "" && <p class="notes">{visible(notes, "block")}</p>}
      {output !== "" && isRun && (
        <p class="faint">
          Output from when it became {status}.
          {!isNodeDown && (
            <>
              {" "}
              For the latest, ask {visible(node)} for <code>/v1/agent/checks</code>.
            </>
          )}
        </p>
      )}
      {output !== "" && <pre>{visible(output, "block")}</pre>}
    </article>
  );
}
