/** The nodes of the registry, beside the one that is chosen. */
import type { ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Hint, Name, Panel, Search, Show } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { go, hrefOf, type Route } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { hasExactly, isNodeFound, textsOfNode } from "../services/search.ts";
import { Counts } from "../services/status.tsx";
import { NodeBadge, NodeView } from "./node-view.tsx";

/** Each reading has all nodes, of which there may be thousands. */
const EVERY_MS = 5_000;

export function NodesPage({ query }: Route): VNode {
  const { client } = useSession();
  const [find, chosen] = [query.get("find") ?? "", query.get("node")?.toLowerCase()];
  const live = useLive((signal) => client.services.nodes({ signal }), every(EVERY_MS), []);
  const shown = (live.value ?? []).filter((each) => isNodeFound(each, find));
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
            return <Nodes nodes={shown} find={find} chosen={chosen} />;
          }}
        </Show>
      </Panel>
      {node ? (
        <NodeView key={node.name} node={node} nodes={live} />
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

interface NodesProps {
  readonly nodes: readonly ServiceNode[];
  readonly find: string;
  readonly chosen?: string | undefined;
}

/** A row counts only the instances in trouble, since those that pass include the node's own API. */
export function Nodes({ chosen, find, nodes }: NodesProps): VNode {
  const exact = new Set(nodes.filter((each) => hasExactly(textsOfNode(each), find)));
  const sorted = nodes.toSorted(
    (a, b) => Number(exact.has(b)) - Number(exact.has(a)) || troubleOf(b) - troubleOf(a),
  );
  return (
    <>
      <LongList label="Nodes" items={sorted} keyOf={({ name }) => name} chosen={chosen}>
        {(each) => (
          <a
            class="row"
            href={hrefOf("nodes", { find, node: each.name })}
            aria-current={each.name === chosen ? "true" : undefined}
          >
            <Name text={each.name} />
            {each.state !== "down" &&
              each.maintenance === undefined &&
              (hasCriticalCheck(each) ? (
                <Badge tone="bad">check fails</Badge>
              ) : (
                <Counts of={{ ...each, passing: 0 }} />
              ))}
            <NodeBadge node={each} />
          </a>
        )}
      </LongList>
      <footer>{counted(nodes.length, "node")}</footer>
    </>
  );
}

function hasCriticalCheck({ checks }: ServiceNode): boolean {
  return checks.some(({ status }) => status === "critical");
}

function troubleOf(node: ServiceNode): number {
  const { critical, maintenance, state, warning } = node;
  const isOut = state === "down" || maintenance !== undefined || hasCriticalCheck(node);
  return critical > 0 || isOut ? 2 : Number(warning > 0);
}
