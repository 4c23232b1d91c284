/** One node: its own checks, its maintenance, the instances that run on it, and its history. */
import type { ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Facts, Hint, Panel, Show, type Tone } from "../parts/blocks.tsx";
import { useSession } from "../parts/session.ts";
import { every, type Live, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { isOwnApi } from "../services/announced.ts";
import { Check } from "../services/check.tsx";
import { Instances, listed } from "../services/instances.tsx";
import { MaintenanceDialog, obstaclesOf } from "../services/maintenance.tsx";
import { ServiceHistory } from "../services/service-history.tsx";
import { Counts, type Listed, metaTags } from "../services/status.tsx";

const EVERY_MS = 5_000;

const TONES: Readonly<Record<ServiceNode["state"], Tone>> = {
  up: "good",
  restarting: "warn",
  down: "bad",
  external: "quiet",
};

interface NodeViewProps {
  readonly node: ServiceNode;
  readonly nodes: Live<readonly ServiceNode[]>;
}

export function NodeBadge({ node: { maintenance, state } }: Pick<NodeViewProps, "node">): VNode {
  if (maintenance !== undefined && state !== "down") return <Badge tone="quiet">maintenance</Badge>;
  return <Badge tone={TONES[state]}>{state}</Badge>;
}

export function NodeView({ node, nodes }: NodeViewProps): VNode {
  const { client } = useSession();
  const { address, checks, maintenance, meta, name } = node;
  const mayRegister = useMay({ verb: "register", prefix: "" });
  const live = useLive(
    async (signal) => {
      const on = (hidden: boolean) => client.services.instancesOn(name, { hidden, signal });
      return listed(await on(false), node.state === "down" ? await on(true) : []);
    },
    every(EVERY_MS),
    [name, node.state, node.hidden],
  );
  const services = live.value && servicesIn(live.value);
  return (
    <div class="stack">
      <Panel
        title={
          <>
            Node <span class="code">{visible(name)}</span>
          </>
        }
        actions={mayRegister && services && <Maintenance node={node} live={live} nodes={nodes} />}
        isWanted={services !== undefined}
      >
        <Facts
          of={{
            State: <NodeBadge node={node} />,
            Address: address,
            Meta: metaTags(meta),
            Maintenance: maintenance,
          }}
        />
        {checks.map((check) => (
          <Check key={check.id} check={check} node={name} isNodeDown={node.state === "down"} />
        ))}
      </Panel>
      <Panel title="What runs on it" actions={services && <Counts of={countsOf(services)} />}>
        <Show live={live}>
          {(all) => (
            <>
              {services?.length === 0 && (
                <Hint>No service that you may discover is registered on this node.</Hint>
              )}
              <Instances
                instances={[...(services ?? []), ...all.filter(isOwnApi)]}
                beside="service"
              />
            </>
          )}
        </Show>
      </Panel>
      <ServiceHistory title="History" of={{ node: name }} news={JSON.stringify(node)} />
    </div>
  );
}

function servicesIn(all: readonly Listed[]): readonly Listed[] {
  return all.filter((each) => !isOwnApi(each));
}

function countsOf(instances: readonly Listed[]): Parameters<typeof Counts>[0]["of"] {
  const counts = { passing: 0, warning: 0, critical: 0, hidden: 0 };
  for (const { isHidden, status } of instances) counts[isHidden ? "hidden" : status]++;
  return { ...counts, hidden: counts.hidden || undefined };
}

function Maintenance({
  live,
  node,
  nodes,
}: NodeViewProps & { readonly live: Live<readonly Listed[]> }): VNode {
  const { client } = useSession();
  const { maintenance, name } = node;
  const set = (reason: string | undefined): Promise<void> =>
    client.services.setNodeMaintenance(name, reason).then(nodes.refresh).then(live.refresh);
  return (
    <MaintenanceDialog
      of={`the node ${name}`}
      isOn={maintenance !== undefined}
      isGrave={servicesIn(live.value ?? []).some(({ status }) => status !== "critical")}
      set={set}
      read={async () => {
        const now = (await nodes.loadNow()).find((each) => each.name === name);
        const obstacles = obstaclesOf({ nodeDown: now?.state === "down", checks: now?.checks });
        return {
          reason: now?.maintenance,
          beginning: (
            <>
              Every instance on <code>{visible(name)}</code> counts as critical until the
              maintenance ends. It has{" "}
              {counted(servicesIn(await live.loadNow()).length, "instance")}.
            </>
          ),
          ending: (
            <>
              The instances on <code>{visible(name)}</code>{" "}
              {obstacles === ""
                ? "get traffic again, if their checks pass and they have no maintenance of their own."
                : visible(`still get no traffic, because ${obstacles}.`)}
            </>
          ),
        };
      }}
    />
  );
}
