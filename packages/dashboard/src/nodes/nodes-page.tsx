/** The nodes of the registry, beside the one that is chosen. */
import type { ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Hint, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { hasText } from "../services/search.ts";
import { Counts } from "../services/status.tsx";
import { NodeBadge, NodeView } from "./node-view.tsx";

/** Each reading has all nodes, of which there may be thousands. */
const EVERY_MS = 5_000;

export function NodesPage({ query }: Route): VNode {
  const { client } = useSession();
  const [find, chosen] = [query.get("find") ?? "", query.get("node")?.toLowerCase()];
  const live = useLive((signal) => client.services.nodes({ signal }), every(EVERY_MS), []);
  const shown = (live.value ?? [])
    .filter((each) => hasText(textsOf(each), find))
    .sort((a, b) => Number(needsAttention(b)) - Number(needsAttention(a)));
  const node = live.value?.find(({ name }) => name === chosen);
  return (
    <div class="split">
      <Panel title="Nodes">
        <Search
          label="Name, address or meta"
          value={find}
          onSearch={(text) => go("nodes", { find: text, node: chosen })}
        />
        <Show live={live}>
          {(all) => {
            if (all.length === 0) return <Hint>No node runs a service that you may discover.</Hint>;
            if (shown.length === 0) return <Hint>No node has such a name, address or meta.</Hint>;
            return (
              <>
                <LongList label="Nodes" items={shown} keyOf={({ name }) => name}>
                  {(each) => (
                    <a
                      class="row"
                      href={hrefOf("nodes", { find, node: each.name })}
                      aria-current={each === node ? "true" : undefined}
                    >
                      <span class="name">{visible(each.name)}</span>
                      {each.state !== "down" && each.maintenance === undefined && (
                        <Counts of={each} />
                      )}
                      {each.state !== "down" && hasCriticalCheck(each) && (
                        <Badge tone="bad">check fails</Badge>
                      )}
                      {(each.state !== "up" || each.maintenance !== undefined) && (
                        <NodeBadge node={each} />
                      )}
                    </a>
                  )}
                </LongList>
                <footer>{counted(shown.length, "node")}</footer>
              </>
            );
          }}
        </Show>
      </Panel>
      {node ? (
        <NodeView key={node.name} node={node} onChange={live.refresh} />
      ) : (
        <div class="panel blank">
          {chosen !== undefined && live.value
            ? visible(`There is no node ${chosen} that you may see.`)
            : "Choose a node to see what runs on it."}
        </div>
      )}
    </div>
  );
}

function textsOf({ address, meta, name }: ServiceNode): readonly string[] {
  return [name, address, ...Object.entries(meta).map((pair) => pair.join("="))];
}

function hasCriticalCheck({ checks }: ServiceNode): boolean {
  return checks.some(({ status }) => status === "critical");
}

function needsAttention(node: ServiceNode): boolean {
  const { critical, maintenance, state } = node;
  return critical > 0 || state === "down" || maintenance !== undefined || hasCriticalCheck(node);
}
